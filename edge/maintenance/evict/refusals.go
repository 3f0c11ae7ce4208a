package evict

import (
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxOutcomes is how many evicted clients are judged. Each counts once, with its latest attempt, so that a single client with a wrong password cannot pause an eviction.
	maxOutcomes = 32
	// minRefused is how many of them have to be refused, in addition to being the majority.
	minRefused = 5
	// trialInterval is how long a paused eviction waits for one of the refused clients to try again. Then it evicts one more, because some clients give up for good, and
	// others return to another edge.
	trialInterval = 30 * time.Second
)

// refusals holds the latest outcomes of evicted clients at an upstream. Its JSON is part of the handover state.
type refusals struct {
	Outcomes []outcome `json:"outcomes"` // The oldest first.
	Trial    time.Time `json:"trial,omitzero"`
}

type outcome struct {
	Key     uint64    `json:"key"`
	At      time.Time `json:"at"`
	Refused bool      `json:"refused,omitempty"`
}

func (r *refusals) add(a served.Arrival) {
	next := outcome{a.Key, a.At, a.Endpoint == ""}
	r.Outcomes = slices.DeleteFunc(r.Outcomes, func(o outcome) bool {
		disproved := o.Refused && !next.Refused && a.At.Sub(o.At) >= trialInterval
		return o.Key == a.Key || disproved
	})
	r.Outcomes = append(slices.Delete(r.Outcomes, 0, max(len(r.Outcomes)+1-maxOutcomes, 0)), next)
}

func (r *refusals) mostAreRefused() bool {
	refused := 0
	for _, o := range r.Outcomes {
		if o.Refused {
			refused++
		}
	}
	return refused >= minRefused && 2*refused > len(r.Outcomes)
}

// refusalsOf returns the outcomes at an upstream. t.mu is held.
func (t *Tracker) refusalsOf(upstream string) *refusals {
	if t.refusals[upstream] == nil {
		if t.refusals == nil {
			t.refusals = make(map[string]*refusals)
		}
		t.refusals[upstream] = &refusals{}
	}
	return t.refusals[upstream]
}

// refusing reports whether an upstream refuses most of the clients that were sent there.
func (t *Tracker) refusing(upstream string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.refusals[upstream]
	return r != nil && r.mostAreRefused()
}

// excuse keeps the refusals of an evicted client from pausing an eviction.
func (t *Tracker) excuse(key uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a, known := t.away[key]; known {
		a.excused = true
		t.away[key] = a
	}
}

// movedLive takes a live move as the result of a trial. Otherwise live moves do not count, because they would hide the refusals of the clients
// that have to reconnect.
func (t *Tracker) movedLive(key uint64, upstream, endpoint string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.refusals[upstream]; r != nil && r.mostAreRefused() {
		r.add(served.Arrival{Key: key, At: now, Endpoint: endpoint})
	}
}

// takeTrial reports whether one client is to be sent to a refusing upstream, because nothing has shown for a while that it still refuses.
func (t *Tracker) takeTrial(upstream string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.refusalsOf(upstream)
	if now.Sub(r.Trial) < trialInterval || slices.ContainsFunc(r.Outcomes, func(o outcome) bool { return o.Refused && now.Sub(o.At) < trialInterval }) {
		return false
	}
	r.Trial = now
	return true
}

// forgetRefusals forgets the outcomes at the upstreams to which no client is to be sent any more. They must not pause a later eviction.
func (t *Tracker) forgetRefusals(needed func(upstream string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.refusals, func(upstream string, _ *refusals) bool { return !needed(upstream) })
}
