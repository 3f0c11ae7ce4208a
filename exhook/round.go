package exhook

import "time"

// round collects the samples for one adjustment of a [limit].
type round struct {
	began      time.Time
	calls      int
	totalLoad  int
	totalTime  time.Duration
	minDelay   time.Duration
	minAllowed time.Duration
	decisive   int // The calls whose response EMQX acts on.
	lost       int // Those of them that have expired.
	minTime    time.Duration
}

const (
	// A round needs so many calls that one of them is likely to be quick, and so much time that a short stall does not delay them all.
	roundCalls = 12
	roundTime  = 100 * time.Millisecond
	// A small limit lets few calls pass, so a shorter round must do to correct it.
	urgentRoundCalls = 3
	urgentRoundTime  = time.Second
	// Calls expire in clusters, so a round in which some have expired needs this time to show their share.
	harmTime = time.Second

	// queueTime is the delay at a provider that is tolerated. A login meets it up to five times.
	queueTime    = 250 * time.Millisecond
	minQueueTime = 50 * time.Millisecond
)

func (r *round) add(now time.Time, s sample, delay time.Duration) {
	if r.calls == 0 {
		r.began, r.minDelay, r.minAllowed = now, delay, s.allowed
	}
	r.calls++
	r.totalLoad += s.load
	r.totalTime += s.took
	if delay <= r.minDelay {
		r.minDelay, r.minTime = delay, s.took
	}
	r.minAllowed = min(r.minAllowed, s.allowed)
	if classOf(s.hook) == notifying {
		return
	}
	r.decisive++
	if s.expired {
		r.lost++
	}
}

func (r *round) complete(now time.Time, urgent bool) bool {
	age := now.Sub(r.began)
	if urgent && age >= urgentRoundTime {
		return r.calls >= urgentRoundCalls
	}
	if r.lost > 0 && age < harmTime {
		return false
	}
	if r.calls < roundCalls || age < roundTime {
		return false
	}
	return urgent || age >= r.measure().workTime()/2 // Slow calls vary more.
}

func (r *round) measure() measurement {
	return measurement{
		began:   r.began,
		load:    float64(r.totalLoad) / float64(r.calls),
		took:    max(r.totalTime/time.Duration(r.calls), time.Millisecond),
		delay:   max(r.minDelay, 0),
		allowed: r.minAllowed,
		harmful: 2*r.lost > r.decisive,
		spread:  r.totalTime/time.Duration(r.calls) - r.minTime,
	}
}

// measurement is the result of a round.
type measurement struct {
	began   time.Time
	load    float64       // The average number of calls in flight.
	took    time.Duration // The average time of a call.
	delay   time.Duration // The part of that time which every call has lost.
	allowed time.Duration // The time that a call may take.
	harmful bool          // Most of the calls whose response EMQX acts on have expired.
	spread  time.Duration // How much longer the average call took than the one with the least delay.
}

// workTime is the average time of a call without the queue.
func (m measurement) workTime() time.Duration { return m.took - m.delay }

// tolerance is the longest delay that is not congestion. Slow calls vary more, but half of the time that they can spare must remain.
func (m measurement) tolerance() time.Duration {
	spare := m.allowed - m.workTime()
	return min(max(queueTime, m.workTime()/2, m.spread*3/2), max(spare/2, minQueueTime))
}

// relievedTime is the time of a call that a reduced limit aims at. For slow calls it is less than workTime. That corrects a base time which
// was measured while other processes kept a queue at the provider.
func (m measurement) relievedTime() time.Duration {
	return m.workTime()*7/8 + min(queueTime, m.tolerance())/2
}

// loadFor returns the load at which calls would take the given time, if the provider completes as many as now (Little's law).
func (m measurement) loadFor(took time.Duration) float64 {
	return m.load * float64(took) / float64(m.took)
}

// rate returns the calls that the provider completes in a second.
func (m measurement) rate() float64 { return m.loadFor(time.Second) }
