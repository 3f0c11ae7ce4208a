//go:build !linux

package relay

// leaveLoop does nothing, because there are no loops.
func (c *Conn) leaveLoop() error { return nil }

func (c *Conn) joinLoop() error { return nil }
