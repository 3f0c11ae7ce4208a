package relay

import (
	"math/rand/v2"
	"net/netip"
	"time"
)

// TCP has the keepalive and timeout options with which the kernel detects peers that vanish without closing. With the zero value, the
// kernel retransmits unacknowledged bytes for a quarter of an hour, and never gives up on a silent peer.
type TCP struct {
	// KeepAlive is the longest silence after which the peer is probed, in whole seconds; zero means never.
	KeepAlive time.Duration
	// UserTimeout is TCP_USER_TIMEOUT (Linux only): how long sent bytes may remain unacknowledged, or a peer may keep its receive window
	// closed. For unanswered probes, it counts from when the silence began. Event loops suspend it for a client that has closed its window
	// but seems alive.
	UserTimeout time.Duration
	// ProbeFor is how long unanswered probes continue after KeepAlive before the connection is dropped. Zero means as long as KeepAlive, but
	// at most a minute. With a UserTimeout, ProbeFor can affect only the interval between probes.
	ProbeFor time.Duration
}

// Apply replaces the options that a connected socket has inherited. It ignores errors, which mean that the socket is closed already.
func (t TCP) Apply(fd int) { _ = t.setOptions(fd) }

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
	// maxProbes is the maximum that Linux accepts (MAX_TCP_KEEPCNT).
	maxProbes = 127
)

// probeSchedule times the keepalive probes, in seconds.
type probeSchedule struct {
	idle     int // the silence before the first probe
	interval int
	count    int // how many may remain unanswered; the kernel ignores it if there is a user timeout
}

// fixedProbes returns the schedule without jitter, which all accepted sockets inherit from their listening socket.
func (t TCP) fixedProbes() probeSchedule { return t.schedule(func(longest int) int { return longest }) }

// jitteredProbes returns a schedule for one socket, with times that are randomly shortened by up to half.
//
// Linux rounds long timers, so without jitter it would probe many connections in one burst. Loopback and veth devices drop the part of a
// burst that exceeds net.core.netdev_max_backlog. The retries would come in a burst too, and be dropped again.
func (t TCP) jitteredProbes() probeSchedule {
	return t.schedule(func(longest int) int { return longest - rand.IntN(longest/2+1) })
}

// schedule returns the probe times with which the kernel drops a silent peer after maxSilence. jitter may shorten a time in seconds.
func (t TCP) schedule(jitter func(longest int) int) probeSchedule {
	idle := jitter(seconds(t.KeepAlive))
	probingTime := max(seconds(t.maxSilence())-idle, 1)
	// With a user timeout, the kernel gives up only when a probe is due (tcp_keepalive_timer). So make one due at most two seconds after
	// probingTime.
	interval := divideUp(probingTime, minProbes)
	if t.UserTimeout == 0 { // Any interval works, because the count is chosen to match.
		longest := min(interval, seconds(t.KeepAlive))
		shortest := divideUp(probingTime, maxProbes)
		interval = max(jitter(longest), shortest)
	}
	return probeSchedule{idle: idle, interval: interval, count: max(divideUp(probingTime, interval), minProbes)}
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
