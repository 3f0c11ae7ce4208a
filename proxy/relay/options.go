package relay

import (
	"net/netip"
	"time"
)

// TCP says how the kernel detects peers that vanish without closing. With the zero value it retransmits
// unacknowledged bytes for a quarter of an hour, and never gives up on a silent peer.
type TCP struct {
	// KeepAlive is the silence after which the peer is probed, in whole seconds; zero means never. The peer is given
	// up after three unanswered probes, or when UserTimeout has passed.
	KeepAlive time.Duration
	// UserTimeout is how long sent bytes may remain unacknowledged, and how long a peer may keep its receive window
	// closed. Once a probe is unanswered, it counts from the beginning of the silence. Linux only. Event
	// loops exempt the client of a pair from the limit for the window while it shows signs of life.
	UserTimeout time.Duration
}

// DialOptions say how to reach an endpoint.
type DialOptions struct {
	Deadline time.Time // zero means none
	TCP      TCP
	Watch    DialWatch // may be nil
	// Source is the local address; the kernel chooses one if it is zero. It must be of the endpoint's family.
	Source netip.Addr
}

// probes returns when the first probe is sent, the interval between probes, and how many may remain unanswered. With
// a user timeout the kernel ignores that number and gives up at the first probe due after the timeout
// (tcp_keepalive_timer in Linux), so the probes are spread over the remaining time.
func (t TCP) probes() (idle, interval time.Duration, count int) {
	interval, count = min(t.KeepAlive/4, 15*time.Second), 4
	if t.UserTimeout > t.KeepAlive {
		interval, count = (t.UserTimeout-t.KeepAlive)/3, 3
	}
	return t.KeepAlive, max(interval.Truncate(time.Second), time.Second), count
}
