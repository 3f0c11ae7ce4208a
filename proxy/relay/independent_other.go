//go:build !linux

package relay

import (
	"net"
	"time"
)

// Silence is 0, because only Linux reports when a peer last took bytes.
func Silence(net.Conn) time.Duration { return 0 }

// leaveLoop does nothing, because there are no loops.
func (c *Conn) leaveLoop() error { return nil }

func (c *Conn) joinLoop() error { return nil }
