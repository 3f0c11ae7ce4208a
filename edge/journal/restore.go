package journal

import (
	"cmp"
	"slices"
)

// idGap is the number of event ids that a new process leaves to the previous one. That still answers requests for a moment after it
// has passed on its events, and a client that has seen its last ids must not miss the first events of the new process.
const idGap = 1000

// RestoreEvents puts the events of the previous process, with their ids, before those of this one, which get higher ids. A later call
// replaces the events of an earlier one. Call it before clients read events.
func (j *Journal) RestoreEvents(previous EventList) { j.events.restore(previous) }

// RestoreHistory replaces the history by that of the previous process.
func (j *Journal) RestoreHistory(previous History) { j.history.restore(previous) }

func (e *events) restore(previous EventList) {
	var list []entry
	for _, event := range previous.Events {
		list = append(list, entry{Event: event})
		previous.Last = max(previous.Last, event.ID)
	}
	slices.SortFunc(list, func(a, b entry) int { return cmp.Compare(a.ID, b.ID) })
	e.mu.Lock()
	defer e.mu.Unlock()
	base := previous.Last + idGap
	for _, own := range e.list {
		if own.ID > e.base {
			own.ID, own.FirstID = own.ID-e.base+base, own.FirstID-e.base+base
			list = append(list, own)
		}
	}
	excess := max(len(list)-maxEvents, 0)
	e.list, e.forgotten = slices.Delete(list, 0, excess), previous.Forgotten+uint64(excess)
	e.last, e.base = e.last-e.base+base, base
}

func (h *history) restore(previous History) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last, h.at = previous.Last, previous.Time
	h.listeners, h.upstreams, h.calls = nil, nil, nil
	for _, l := range previous.Listeners {
		h.listeners.restore(h.last, l.Name, []Series{
			seriesActive: l.Active, seriesAccepted: l.Accepted, seriesRefused: l.Refused, seriesIn: l.BytesIn, seriesOut: l.BytesOut,
			seriesMessagesIn: l.MessagesIn, seriesMessagesOut: l.MessagesOut, seriesActiveGRPC: l.ActiveGRPC,
		})
	}
	for _, u := range previous.Upstreams {
		h.upstreams.restore(h.last, u.Name, []Series{
			seriesConnections: u.Connections, seriesConnects: u.Connects, seriesFailures: u.Failures, seriesAnswer: u.Answer, seriesSlowest: u.Slowest,
		})
		if c := u.Calls; c != nil {
			h.calls.restore(h.last, u.Name, []Series{seriesRate: c.Rate, seriesErrors: c.Errors, seriesMean: c.Mean, seriesP99: c.P99})
		}
	}
}

// restore adds a track whose series end with the sample last. Another version may have sent shorter or longer series.
func (ts *tracks) restore(last uint64, name string, series []Series) {
	t := newTrack(name, len(series))
	t.seen = last
	for s, values := range series {
		for age := range min(uint64(len(values)), samples, last) {
			t.series[s][(last-age)%samples] = values[len(values)-1-int(age)]
		}
	}
	*ts = append(*ts, t)
}
