//go:build !linux || race

package relay

// Outside Linux, and with the race detector, these use package net instead of raw system calls. Only package net tells the detector which
// buffers the kernel touches, and that a read happens after the write of its bytes.

func (c *Conn) readPolled(p []byte) (int, error)  { return c.tcp.Read(p) }
func (c *Conn) writePolled(p []byte) (int, error) { return c.tcp.Write(p) }
