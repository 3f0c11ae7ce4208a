package logins

import (
	"cmp"
	"time"
)

// coverDelay is how long an outer subject (see [Judge]) must keep failing before the inner subjects that it covers are reset to [Fine].
// A shorter failure may be a false alarm, because failed logins are known sooner than successful ones.
const coverDelay = 10 * time.Second

// Subject is a listener, an upstream, or an endpoint with its upstream.
type Subject struct {
	Listener string `json:"listener,omitempty"`
	Upstream string `json:"upstream,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`
}

func (s Subject) isListener() bool { return s.Listener != "" }
func (s Subject) isEndpoint() bool { return s.Endpoint != "" }

// Judge rates the logins at each subject as [Fine], [Refusing] (most attempts fail) or, at worst, [LockedOut] (the usual devices are gone
// and cannot log in again). The zero value is ready to use.
//
// A client passes a listener (the outermost subject), an upstream and an endpoint, so one fault can show at all three. An outer subject
// "covers" an inner one if it fails at least as badly, and then only the outer subject is reported.
type Judge struct {
	histories map[Subject]*History
}

// Update takes the reports of the listeners, by name, and the number of connections of each subject that is in service. It forgets other
// subjects. It returns the subjects whose logins fail, except those whose failures are explained by an outer subject.
func (j *Judge) Update(reports map[string]Report, connected map[Subject]int, now time.Time) (affected []History) {
	attemptCounts, listenerOfFailure := talliesOf(reports)
	failingAt := failingClientsOf(reports)
	j.track(connected, now)
	for s, h := range j.histories {
		h.observe(connected[s], attemptCounts[s], now)
		h.Through = cmp.Or(listenerOfFailure[s], h.Through) // The listener through which a client last failed here.
		h.judge(failingAt[s], attemptCounts[s], now)
	}
	affected = j.toReport(now)
	j.resetCovered(now)
	return affected
}

// track keeps a history for each of these subjects, and for no other.
func (j *Judge) track(connected map[Subject]int, now time.Time) {
	histories := make(map[Subject]*History, len(connected))
	for s := range connected {
		h := j.histories[s]
		if h == nil {
			h = &History{Subject: s, Began: now, FineAt: now}
		}
		histories[s] = h
	}
	j.histories = histories
}

// toReport returns the failing subjects that are not covered. It blames an endpoint only if its siblings succeed.
func (j *Judge) toReport(now time.Time) (all []History) {
	for _, h := range j.histories {
		if h.Level == Fine || j.isCovered(h, now) {
			continue
		}
		if h.isEndpoint() && !j.othersSucceed(h) {
			continue
		}
		all = append(all, *h)
	}
	return all
}

// resetCovered marks covered subjects as Fine once the outer subject has been failing for coverDelay. They did not cause their failures, so
// they must not be reported when the outer subject recovers.
func (j *Judge) resetCovered(now time.Time) {
	var covered []*History // They are changed afterwards, because an upstream that is covered may itself cover its endpoints.
	for _, h := range j.histories {
		if h.Level != Fine && j.isCovered(h, now.Add(-coverDelay)) {
			covered = append(covered, h)
		}
	}
	for _, h := range covered {
		h.Level = Fine
		h.Lead = min(h.Lead, 0) // Lead is failed minus successful attempts.
	}
}

// isCovered reports whether an outer subject, through which clients reach h, fails at least as badly as h, and has been failing since the
// given time or longer.
func (j *Judge) isCovered(h *History, since time.Time) bool {
	covers := func(s Subject) bool {
		outer := j.histories[s]
		return outer != nil && outer.Level >= h.Level && !outer.FineAt.After(since)
	}
	listener := Subject{Listener: h.Through}
	switch {
	case h.isListener():
		return false
	case h.isEndpoint():
		return covers(listener) || covers(Subject{Upstream: h.Upstream})
	}
	return covers(listener)
}

// othersSucceed reports whether the other endpoints of the upstream accept most attempts, and have accepted one more recently than this
// endpoint. It ignores endpoints at the level LockedOut.
func (j *Judge) othersSucceed(endpoint *History) bool {
	failedMinusServed := 0
	servedSince := false
	for _, other := range j.histories {
		isSibling := other != endpoint && other.isEndpoint() && other.Upstream == endpoint.Upstream
		if !isSibling || other.Level == LockedOut {
			continue
		}
		failedMinusServed += other.Lead
		if other.ServedAt.After(endpoint.ServedAt) {
			servedSince = true
		}
	}
	mostSucceed := failedMinusServed < 0
	return mostSucceed && servedSince
}

// Save returns the state for [Judge.Restore] in the next process.
func (j *Judge) Save() (all []History) {
	for _, h := range j.histories {
		all = append(all, *h)
	}
	return all
}

// Restore replaces the state.
func (j *Judge) Restore(all []History) {
	j.histories = make(map[Subject]*History)
	for _, h := range all {
		j.histories[h.Subject] = &h
	}
}

// talliesOf adds up the attempts at each subject. listenerOfFailure names, for each subject, one listener whose clients have failed there.
func talliesOf(reports map[string]Report) (tallies map[Subject]Tally, listenerOfFailure map[Subject]string) {
	tallies = make(map[Subject]Tally)
	listenerOfFailure = make(map[Subject]string)
	for listener, r := range reports {
		for place, t := range r.Tallies {
			for _, s := range subjectsOf(listener, place) {
				tallies[s] = tallies[s].plus(t)
				if t.Failed > 0 {
					listenerOfFailure[s] = listener
				}
			}
		}
	}
	return tallies, listenerOfFailure
}

// failingClientsOf groups the failing clients by subject. If a client has failed at one endpoint and then succeeded at another, only the
// first endpoint is blamed.
func failingClientsOf(reports map[string]Report) map[Subject]failingClients {
	failing := make(map[Subject]failingClients)
	for listener, r := range reports {
		for i := range r.Failing {
			f := &r.Failing[i]
			for _, s := range subjectsOf(listener, f.Place) {
				if servedByOtherEndpoint := f.Elsewhere; s.isEndpoint() || !servedByOtherEndpoint {
					failing[s] = append(failing[s], f)
				}
			}
		}
	}
	return failing
}

// subjectsOf returns the subjects that an attempt has reached.
func subjectsOf(listener string, p Place) []Subject {
	all := []Subject{{Listener: listener}}
	if p.Upstream != "" {
		all = append(all, Subject{Upstream: p.Upstream})
	}
	if p.Endpoint != "" {
		all = append(all, Subject{Upstream: p.Upstream, Endpoint: p.Endpoint})
	}
	return all
}

func (t Tally) plus(other Tally) Tally {
	return Tally{
		Served: t.Served + other.Served, Failed: t.Failed + other.Failed, Unsettled: t.Unsettled + other.Unsettled,
		Blocked: t.Blocked + other.Blocked, ServedAt: later(t.ServedAt, other.ServedAt),
	}
}
