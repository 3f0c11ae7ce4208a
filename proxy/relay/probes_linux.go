package relay

import "math"

// When the TCP keepalive probes of an endpoint's socket are set up.
//
// Setting them up takes four system calls, which are about 5 % of the CPU time of a connection without TLS. The first probe is not due for
// many seconds, so a login leaves those calls to [loop.sweep], which visits every pair about every five seconds. A device that connects,
// publishes and closes usually never causes them, and in a reconnect storm most of them come after the logins. The first probe is not
// delayed, because Linux counts the silence from the last packet and not from the call.
//
// Only the original loop knows the schedule. So a socket that goes anywhere else, such as to another loop, to the next process or to a
// live move, gets its probes at that moment.

// minPostponedIdle is the shortest silence before the first probe, in seconds, for which the setup of the probes is postponed. It leaves
// time for two sweeps.
const minPostponedIdle = 10

// postponedProbes is a schedule of [probes] that a socket does not have yet. It is small, because a loop stores one for each pair. The zero
// value means that nothing is postponed.
type postponedProbes struct{ idle, interval, count uint16 }

// postponeProbes returns a schedule for one socket, or the zero value if the probes are off or cannot wait. They cannot wait if there is a
// user timeout, because they then limit even the wait for CONNACK.
func (t TCP) postponeProbes() postponedProbes {
	if t.KeepAlive == 0 || t.UserTimeout > 0 {
		return postponedProbes{}
	}
	p := t.jitteredProbes()
	if p.idle < minPostponedIdle || max(p.idle, p.interval) > math.MaxUint16 {
		return postponedProbes{}
	}
	return postponedProbes{idle: uint16(p.idle), interval: uint16(p.interval), count: uint16(p.count)}
}

// take returns the schedule, and leaves the zero value.
func (p *postponedProbes) take() postponedProbes {
	taken := *p
	*p = postponedProbes{}
	return taken
}

// start gives a socket the schedule, if there is one. Further calls do nothing.
func (p *postponedProbes) start(fd int) {
	if taken := p.take(); taken != (postponedProbes{}) {
		TCP{}.setProbes(fd, probes{idle: int(taken.idle), interval: int(taken.interval), count: int(taken.count)})
	}
}

// startProbes sets up the probes to the endpoint of a pair that the loop carries, if that was postponed.
func (l *loop) startProbes(p *loopPair) {
	l.postponedProbes[p.slot].start(int(p.sides[upstream].fd))
}
