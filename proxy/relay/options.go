package relay

import (
	"math/rand/v2"
	"net/netip"
	"time"
)

// TCP says how the kernel detects peers that vanish without closing. With the zero value it retransmits
// unacknowledged bytes for a quarter of an hour, and never gives up on a silent peer.
type TCP struct {
	// KeepAlive is the longest silence after which the peer is probed, in whole seconds; zero means never.
	KeepAlive time.Duration
	// UserTimeout is how long sent bytes may remain unacknowledged, and how long a peer may keep its receive window
	// closed. Once a probe is unanswered, it counts from the beginning of the silence. Linux only. Event
	// loops exempt the client of a pair from the limit for the window while it shows signs of life.
	UserTimeout time.Duration
	// ProbeFor is how long after KeepAlive a peer that answers no probe is given up, unless there is a UserTimeout. Zero means
	// as long as KeepAlive, but at most a minute.
	ProbeFor time.Duration
}

// Apply replaces the options that a connected socket has inherited. A socket that refuses them is closed already, which its owner will notice.
func (t TCP) Apply(fd int) { _ = t.listen(fd) }

// DialOptions say how to reach an endpoint.
type DialOptions struct {
	Deadline time.Time // zero means none
	TCP      TCP
	Watch    DialWatch // may be nil
	// Source is the local address; the kernel chooses one if it is zero. It must be of the endpoint's family.
	Source netip.Addr
}

const (
	// minProbes is how many probes must be lost before a peer is given up.
	minProbes = 3
	// maxProbes is the most that Linux counts (MAX_TCP_KEEPCNT).
	maxProbes = 127
)

// probes is a schedule of keepalive probes, in seconds.
type probes struct {
	idle     int // the silence before the first one
	interval int
	count    int // how many may remain unanswered; the kernel ignores it if there is a user timeout
}

// latestProbes returns the schedule for sockets that cannot have their own, because they inherit it from a listening socket.
func (t TCP) latestProbes() probes { return t.probes(func(longest int) int { return longest }) }

// spreadProbes returns a schedule for one socket. Linux rounds long timers, so the connections of a fleet that fell silent together would be
// probed in one burst. Loopback and veth drop what exceeds net.core.netdev_max_backlog, and every repetition would be such a burst again.
func (t TCP) spreadProbes() probes {
	return t.probes(func(longest int) int { return longest - rand.IntN(longest/2+1) })
}

// probes returns a schedule that ends when the peer is to be given up. choose returns a time that is at most its argument.
func (t TCP) probes(choose func(longest int) int) probes {
	idle := choose(seconds(t.KeepAlive))
	span := max(seconds(t.maxSilence())-idle, 1)
	interval := divideUp(span, minProbes)
	// With a user timeout the kernel gives up at the first probe that is due after it (tcp_keepalive_timer), so the interval must divide
	// the span. Without one, the count makes up for any interval.
	if t.UserTimeout == 0 {
		interval = max(choose(min(interval, seconds(t.KeepAlive))), divideUp(span, maxProbes))
	}
	return probes{idle: idle, interval: interval, count: max(divideUp(span, interval), minProbes)}
}

// maxSilence returns how long a peer that answers no probe is kept.
func (t TCP) maxSilence() time.Duration {
	switch {
	case t.UserTimeout > t.KeepAlive:
		return t.UserTimeout
	case t.ProbeFor > 0:
		return t.KeepAlive + t.ProbeFor
	}
	return t.KeepAlive + min(t.KeepAlive, time.Minute)
}

func seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

func divideUp(n, by int) int { return (n + by - 1) / by }
