package relay

import "math"

// Turning on TCP keepalive probes for an endpoint's socket takes four system calls, about 5 % of the CPU time of a connection without TLS.
// This file postpones those system calls. [loop.sweep] makes them when it next visits the connection, within about five seconds.
//
// Most short connections have ended by then, and in a reconnect storm most logins are complete. The first probe is still sent on time,
// because Linux measures the idle time from the last packet.
//
// The postponed settings are stored in the event loop. They are applied at once if the socket leaves that loop, for example in an upgrade.

// minPostponedIdle is the shortest silence before the first probe, in seconds, for which the setup of the probes is postponed. It leaves
// time for two sweeps.
const minPostponedIdle = 10

// postponedKeepAlive is a [probeSchedule] that a socket does not have yet. It is small, because a loop stores one for each pair. The
// zero value means that nothing is postponed.
type postponedKeepAlive struct{ idle, interval, count uint16 }

// postponeKeepAlive returns a schedule for one socket, or the zero value if the probes are off or cannot wait. With TCP_USER_TIMEOUT they
// must detect a dead endpoint even before its CONNACK, so they cannot wait.
func (t TCP) postponeKeepAlive() postponedKeepAlive {
	if t.KeepAlive == 0 || t.UserTimeout > 0 {
		return postponedKeepAlive{}
	}
	p := t.jitteredProbes()
	if p.idle < minPostponedIdle || max(p.idle, p.interval) > math.MaxUint16 {
		return postponedKeepAlive{}
	}
	return postponedKeepAlive{idle: uint16(p.idle), interval: uint16(p.interval), count: uint16(p.count)}
}

// take returns the schedule, and leaves the zero value.
func (p *postponedKeepAlive) take() postponedKeepAlive {
	taken := *p
	*p = postponedKeepAlive{}
	return taken
}

// start gives a socket the schedule, if there is one. Further calls do nothing.
func (p *postponedKeepAlive) start(fd int) {
	if taken := p.take(); taken != (postponedKeepAlive{}) {
		var withoutUserTimeout TCP
		withoutUserTimeout.setSchedule(fd, probeSchedule{idle: int(taken.idle), interval: int(taken.interval), count: int(taken.count)})
	}
}

// applyPostponedKeepAlive applies the postponed schedule, if any, to the endpoint's socket. l must be relaying p.
func (l *loop) applyPostponedKeepAlive(p *loopPair) {
	l.postponedKeepAlives[p.slot].start(int(p.sides[upstream].fd))
}
