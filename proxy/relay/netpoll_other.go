//go:build !linux || race

package relay

// These portable versions use package net instead of raw system calls.
//
// Builds with the race detector use them on Linux too. Raw system calls are invisible to the detector: it would not know which buffers the
// kernel touches, or that bytes are written to a socket before they are read from its peer.

func (c *Conn) readPolled(p []byte) (int, error)  { return c.tcp.Read(p) }
func (c *Conn) writePolled(p []byte) (int, error) { return c.tcp.Write(p) }
