package logins

import (
	"cmp"
	"time"
)

// lastingTime is how long a trouble must last to explain those of narrower subjects.
const lastingTime = 10 * time.Second

// Subject is a listener, an upstream, or an endpoint with its upstream.
type Subject struct {
	Listener string `json:"listener,omitempty"`
	Upstream string `json:"upstream,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`
}

// Judge applies one rule to all subjects. The zero value knows none.
type Judge struct {
	histories map[Subject]*History
}

// Update takes the reports of the listeners, by name, and the connections of the subjects that are in service. It forgets other subjects.
// It returns those that are not [Fine], except for any that a wider one covers.
func (j *Judge) Update(reports map[string]Report, connected map[Subject]int, now time.Time) (troubled []History) {
	tallies, through := talliesOf(reports)
	failing := failuresOf(reports)
	histories := make(map[Subject]*History, len(connected))
	for s, n := range connected {
		h := j.histories[s]
		if h == nil {
			h = &History{Subject: s, Began: now, FineAt: now}
		}
		h.observe(n, tallies[s], now)
		h.Through = cmp.Or(through[s], h.Through)
		histories[s] = h
	}
	j.histories = histories
	for s, h := range histories {
		h.judge(failing[s], tallies[s], now)
	}
	var covered []*History
	for _, h := range histories {
		switch {
		case h.Level == Fine:
		case j.widerLevel(h, now.Add(-lastingTime)) >= h.Level: // The failures are not its own, so they must not count once that trouble ends.
			covered = append(covered, h)
		case j.widerLevel(h, now) >= h.Level: // That may pass, because failures are known sooner than successes.
		case h.Endpoint == "" || j.othersSucceed(h):
			troubled = append(troubled, *h)
		}
	}
	for _, h := range covered {
		h.Level, h.Lead = Fine, min(h.Lead, 0)
	}
	return troubled
}

// widerLevel returns the highest level of the subjects through which clients reach this one, and whose trouble had begun by a time.
func (j *Judge) widerLevel(h *History, begun time.Time) Level {
	levelOf := func(s Subject) Level {
		if wider := j.histories[s]; wider != nil && !wider.FineAt.After(begun) {
			return wider.Level
		}
		return Fine
	}
	switch {
	case h.Listener != "":
		return Fine
	case h.Endpoint == "":
		return levelOf(Subject{Listener: h.Through})
	}
	return max(levelOf(Subject{Listener: h.Through}), levelOf(Subject{Upstream: h.Upstream}))
}

// othersSucceed reports whether the other endpoints of the upstream serve most attempts, and have served one since this endpoint did.
func (j *Judge) othersSucceed(endpoint *History) bool {
	lead, servedSince := 0, false
	for s, other := range j.histories {
		if s.Upstream != endpoint.Upstream || s.Endpoint == "" || other.Level == LockedOut || other == endpoint {
			continue
		}
		lead += other.Lead
		servedSince = servedSince || other.ServedAt.After(endpoint.ServedAt)
	}
	return lead < 0 && servedSince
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

// talliesOf also returns a listener through which attempts at each subject have failed.
func talliesOf(reports map[string]Report) (tallies map[Subject]Tally, through map[Subject]string) {
	tallies, through = make(map[Subject]Tally), make(map[Subject]string)
	for listener, r := range reports {
		for place, t := range r.Tallies {
			for _, s := range subjectsOf(listener, place) {
				tallies[s] = tallies[s].plus(t)
				if t.Failed > 0 {
					through[s] = listener
				}
			}
		}
	}
	return tallies, through
}

func failuresOf(reports map[string]Report) map[Subject]failures {
	failing := make(map[Subject]failures)
	for listener, r := range reports {
		for i := range r.Failing {
			f := &r.Failing[i]
			for _, s := range subjectsOf(listener, f.Place) {
				if !f.Elsewhere || s.Endpoint != "" {
					failing[s] = append(failing[s], f)
				}
			}
		}
	}
	return failing
}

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
