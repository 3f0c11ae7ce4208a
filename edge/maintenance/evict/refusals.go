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
	Outcomes []outcome `json:"outcomes"`       // The oldest first.
	Trial    time.Time `json:"trial,omitzero"` // When the latest client was evicted as a trial.
}

// outcome is the latest attempt of an evicted client to connect.
type outcome struct {
	Key     uint64    `json:"key"`
	At      time.Time `json:"at"`
	Refused bool      `json:"refused,omitempty"`
}

// add replaces the outcome of a client, and keeps the latest maxOutcomes. A client that is accepted also disproves all refusals that are at least
// trialInterval old.
func (r *refusals) add(a served.Arrival) {
	latest := outcome{Key: a.Key, At: a.At, Refused: a.Endpoint == ""}
	r.Outcomes = slices.DeleteFunc(r.Outcomes, func(o outcome) bool {
		isOldRefusal := o.Refused && latest.At.Sub(o.At) >= trialInterval
		disproved := isOldRefusal && !latest.Refused
		return o.Key == latest.Key || disproved
	})
	excess := max(len(r.Outcomes)+1-maxOutcomes, 0)
	r.Outcomes = slices.Delete(r.Outcomes, 0, excess)
	r.Outcomes = append(r.Outcomes, latest)
}

// mostAreRefused reports whether more than half of the clients were refused, and at least minRefused of them.
func (r *refusals) mostAreRefused() bool {
	refused := 0
	for _, o := range r.Outcomes {
		if o.Refused {
			refused++
		}
	}
	return refused >= minRefused && 2*refused > len(r.Outcomes)
}

// refusedLately reports whether a client has been refused within trialInterval.
func (r *refusals) refusedLately(now time.Time) bool {
	return slices.ContainsFunc(r.Outcomes, func(o outcome) bool { return o.Refused && now.Sub(o.At) < trialInterval })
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

// movedLive counts a live move as an accepted client, but only while the upstream refuses most clients, when it is the result of a trial.
// At other times live moves would hide the refusals of the clients that have to reconnect.
func (t *Tracker) movedLive(key uint64, upstream, endpoint string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.refusals[upstream]; r != nil && r.mostAreRefused() {
		r.add(served.Arrival{Key: key, At: now, Endpoint: endpoint})
	}
}

// takeTrial reports whether one client is to be sent to a refusing upstream, because nothing has shown for a while that it still refuses.
// If so, the trial counts as made.
func (t *Tracker) takeTrial(upstream string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.refusalsOf(upstream)
	triedLately := now.Sub(r.Trial) < trialInterval
	if triedLately || r.refusedLately(now) {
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
