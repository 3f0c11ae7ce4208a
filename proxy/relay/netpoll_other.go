//go:build !linux || race

package relay

// The race detector needs the methods of package net. Only they tell it which buffers the kernel touches, and that a read follows the write
// of its bytes.

func (c *Conn) readPolled(p []byte) (int, error)  { return c.tcp.Read(p) }
func (c *Conn) writePolled(p []byte) (int, error) { return c.tcp.Write(p) }
