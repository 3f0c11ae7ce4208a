//go:build !linux

package relay

// leaveLoop and joinLoop do nothing, because only Linux has event loops.
func (c *Conn) leaveLoop() error { return nil }

func (c *Conn) joinLoop() error { return nil }
