package journal

import (
	"cmp"
	"slices"
)

// idGap is the number of event ids that the new process of an upgrade skips. The previous process still assigns ids and answers requests
// for a moment after it has passed on its events. An API client that polls from such an id must not miss the new process's first events.
const idGap = 1000

// RestoreEvents puts the events of the previous process, with their ids, before those of this one, which get higher ids. A later call
// replaces the events of an earlier one. Call it before clients read events.
func (j *Journal) RestoreEvents(previous EventList) { j.events.restore(previous) }

// RestoreHistory replaces the history by that of the previous process.
func (j *Journal) RestoreHistory(previous History) { j.history.restore(previous) }

// RestoreDay replaces the summary of the latest day by that of the previous process.
func (j *Journal) RestoreDay(previous Day) { j.history.restoreDay(previous) }

// SaveEndpoints returns the totals of all endpoints for the next process.
func (j *Journal) SaveEndpoints() SavedEndpoints { return j.endpoints.save() }

// RestoreEndpoints replaces the totals of all endpoints by those of the previous process.
func (j *Journal) RestoreEndpoints(previous SavedEndpoints) { j.endpoints.restore(previous) }

func (e *events) restore(previous EventList) {
	var list []entry
	for _, event := range previous.Events {
		list = append(list, entry{Event: event})
		previous.Last = max(previous.Last, event.ID)
	}
	slices.SortFunc(list, func(a, b entry) int { return cmp.Compare(a.ID, b.ID) })
	e.mu.Lock()
	defer e.mu.Unlock()
	// This process's own events have the ids above e.base. Renumber them to follow newBase, and drop those from an earlier restore.
	newBase := previous.Last + idGap
	for _, own := range e.list {
		if own.ID > e.base {
			own.ID, own.FirstID = own.ID-e.base+newBase, own.FirstID-e.base+newBase
			list = append(list, own)
		}
	}
	excess := max(len(list)-maxEvents, 0)
	e.list, e.forgotten = slices.Delete(list, 0, excess), previous.Forgotten+uint64(excess)
	e.lastID, e.base = e.lastID-e.base+newBase, newBase
}

func (h *history) restore(previous History) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recent.restore(previous)
}

func (h *history) restoreDay(previous Day) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.day.mean.restore(previous.Mean)
	h.day.min.restore(previous.Min)
	h.day.max.restore(previous.Max)
}

func (l *timeline) restore(previous History) {
	l.last, l.at = previous.Last, previous.Time
	l.listeners, l.upstreams, l.calls = nil, nil, nil
	for _, p := range previous.Listeners {
		l.listeners.restore(l.last, p.Name, []Series{
			seriesActive: p.Active, seriesAccepted: p.Accepted, seriesServed: p.Served, seriesRefused: p.Refused, seriesIn: p.BytesIn, seriesOut: p.BytesOut,
			seriesMessagesIn: p.MessagesIn, seriesMessagesOut: p.MessagesOut, seriesActiveGRPC: p.ActiveGRPC,
		})
	}
	for _, u := range previous.Upstreams {
		l.upstreams.restore(l.last, u.Name, []Series{
			seriesConnections: u.Connections, seriesConnects: u.Connects, seriesFailures: u.Failures,
			seriesLatency: u.Answer, seriesSlowest: u.Slowest,
		})
		if c := u.Calls; c != nil {
			l.calls.restore(l.last, u.Name, []Series{seriesRate: c.Rate, seriesErrors: c.Errors, seriesMean: c.Mean, seriesP99: c.P99})
		}
	}
}

// restore adds a track whose series end with the sample number last. Another version may have sent shorter or longer series.
func (ts *tracks) restore(last uint64, name string, series []Series) {
	t := newTrack(name, len(series))
	t.lastSeq = last
	for s, values := range series {
		for age := range min(uint64(len(values)), ringSize, last) {
			t.series[s][(last-age)%ringSize] = values[len(values)-1-int(age)]
		}
	}
	*ts = append(*ts, t)
}
