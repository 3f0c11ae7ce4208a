package exhook

import "time"

// mqedge limits the concurrent calls to each provider (hook server), so that calls do not queue there until they time out ("expire"). It
// adjusts that [limit] after each round, which is a batch of finished calls. This file measures a round.
//
// A call's delay is how much longer it took than usual; see [baseline]. Its load is the number of hook calls in flight when it was sent.

type round struct {
	began                time.Time
	calls                int
	totalLoad            int
	totalTime            time.Duration
	minDelay             time.Duration
	minTimeout           time.Duration
	decidingCalls        int // The calls whose response EMQX acts on.
	expiredDecidingCalls int
	leastDelayedTime     time.Duration // The duration of the call with minDelay.
}

const (
	// The smallest delay in a round is taken as the queueing time. So a round needs enough calls to include one with little work, and must
	// last long enough that a short stall does not delay all of them.
	roundCalls = 12
	roundTime  = 100 * time.Millisecond
	// An overloaded provider, whose limit is enforced, may finish few calls. So a round that has lasted enforcedRoundTime needs fewer.
	enforcedRoundCalls = 3
	enforcedRoundTime  = time.Second
	// Calls expire in bursts. To measure their true proportion, a round with expired calls lasts at least expiryRoundTime.
	expiryRoundTime = time.Second

	// toleratedDelay is the normal value of [measurement.tolerance]. One MQTT login can suffer it in up to five calls.
	toleratedDelay    = 250 * time.Millisecond
	minToleratedDelay = 50 * time.Millisecond
)

func (r *round) add(now time.Time, s sample, delay time.Duration) {
	if r.calls == 0 {
		r.began, r.minDelay, r.minTimeout = now, delay, s.timeout
	}
	r.calls++
	r.totalLoad += s.load
	r.totalTime += s.took
	if delay <= r.minDelay {
		r.minDelay, r.leastDelayedTime = delay, s.took
	}
	r.minTimeout = min(r.minTimeout, s.timeout)
	if limitClassOf(s.hook) == otherHookClass { // EMQX ignores the response.
		return
	}
	r.decidingCalls++
	if s.expiredAtProvider {
		r.expiredDecidingCalls++
	}
}

// complete reports whether the round has enough calls and time to be measured.
func (r *round) complete(now time.Time, limitEnforced bool) bool {
	age := now.Sub(r.began)
	if limitEnforced && age >= enforcedRoundTime {
		return r.calls >= enforcedRoundCalls
	}
	if r.expiredDecidingCalls > 0 && age < expiryRoundTime {
		return false
	}
	if r.calls < roundCalls || age < roundTime {
		return false
	}
	return limitEnforced || age >= r.measure().workTime()/2 // Slow calls vary more, and so need a longer round.
}

func (r *round) measure() measurement {
	return measurement{
		began:       r.began,
		load:        float64(r.totalLoad) / float64(r.calls),
		took:        max(r.totalTime/time.Duration(r.calls), time.Millisecond),
		delay:       max(r.minDelay, 0),
		timeout:     r.minTimeout,
		mostExpired: 2*r.expiredDecidingCalls > r.decidingCalls,
		spread:      r.totalTime/time.Duration(r.calls) - r.leastDelayedTime,
	}
}

// measurement is the result of a round.
type measurement struct {
	began       time.Time
	load        float64       // The average number of calls in flight.
	took        time.Duration // The average duration of a call.
	delay       time.Duration // The smallest delay, which is taken as the queueing time.
	timeout     time.Duration // The shortest timeout of a call.
	mostExpired bool          // Most of the calls whose response EMQX acts on have expired.
	spread      time.Duration // How much longer the average call took than the one with the least delay.
}

// workTime is the average time of a call without the queue.
func (m measurement) workTime() time.Duration { return m.took - m.delay }

// tolerance is the longest delay that does not count as congestion.
func (m measurement) tolerance() time.Duration {
	forSlowCalls, forVaryingCalls := m.workTime()/2, m.spread*3/2
	wanted := max(toleratedDelay, forSlowCalls, forVaryingCalls)
	spareBeforeTimeout := m.timeout - m.workTime()
	affordable := max(spareBeforeTimeout/2, minToleratedDelay)
	return min(wanted, affordable)
}

// targetTime is the call duration that a reduced limit aims at: the work plus a short queue. It counts only 7/8 of workTime, which
// may include a queue that other mqedge processes caused while the baseline was measured.
func (m measurement) targetTime() time.Duration {
	return m.workTime()*7/8 + min(toleratedDelay, m.tolerance())/2
}

// loadFor returns the load at which calls would take the given time, at the current throughput (Little's law).
func (m measurement) loadFor(took time.Duration) float64 {
	return m.load * float64(took) / float64(m.took)
}

// rate returns the throughput in calls per second.
func (m measurement) rate() float64 { return m.loadFor(time.Second) }
