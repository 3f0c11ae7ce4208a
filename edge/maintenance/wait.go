package maintenance

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// DefaultReturnTime is how long evicted clients may take to come back. The reconnect delay of most client libraries stays below it.
	DefaultReturnTime = time.Minute
	// maxSilence is how long an edge may fail to report once all others are done.
	maxSilence = 5 * time.Second
)

// WaitResult is the result of waiting for a drain.
type WaitResult uint8

// The results. All but Waiting are final.
const (
	Waiting    WaitResult = iota
	Done                  // Every edge has reported that the endpoints are empty and that their clients are back.
	Ended                 // Another command has enabled an endpoint.
	Unreported            // The edges that report are done, but another one is silent or too old to report.
	NotBack               // The endpoints are empty, but some clients have not come back in time.
	Lost                  // Clients have returned without their sessions. The endpoints are empty, or the eviction has paused for that reason.
)

// Wait decides when a drain is finished.
type Wait struct {
	// ReturnTime is how long evicted clients may take to come back once the endpoints are empty. With zero, only a lost session counts against
	// the drain.
	ReturnTime time.Duration

	unfinished map[string]string // The hosts of the edges whose latest report was not complete and empty, by member.
	latest     map[uint32]Report // By the run of their edge.
	empty      time.Time         // Since when no edge has reported a connection.
	silent     time.Time         // Since when only silent edges have been in the way.
}

// Summary adds up the reports of all edges.
type Summary struct {
	Connections, Stranded, Opaque int
	Absent, Lost                  int            // The two parts of [Report].Away.
	LostAt                        map[string]int // As [Report].Lost.
	Losing                        bool
	Paused, WaitsFor              string
	Evicted                       Clients
	// Hosts are the edges whose report is not complete, by its state.
	Hosts map[ReportState][]string
}

// Sum adds up the reports.
func (p Progress) Sum() Summary {
	s := Summary{Hosts: make(map[ReportState][]string)}
	for i, e := range p.Edges {
		s.Connections, s.Stranded, s.Opaque = s.Connections+e.Connections, s.Stranded+e.Stranded, s.Opaque+e.Opaque
		lost := total(e.Lost)
		s.Absent, s.Lost, s.LostAt, s.Losing = s.Absent+e.Away-lost, s.Lost+lost, addCounts(s.LostAt, e.Lost), s.Losing || e.Losing
		s.Evicted.addAll(e.Evicted.Live, e.Evicted.Reasons)
		if isOtherEdge := i > 0; isOtherEdge && e.Paused != "" {
			e.Paused += " (on " + e.Edge + ")"
		}
		s.Paused = cmp.Or(s.Paused, e.Paused)
		s.WaitsFor = cmp.Or(s.WaitsFor, e.WaitsFor)
		if e.State != Complete {
			s.Hosts[e.State] = append(s.Hosts[e.State], e.Edge)
		}
	}
	return s
}

// Complete returns the progress with what the wait has seen earlier. Call it for each progress, and pass its result to [Wait.Judge].
//
// An edge forgets its absent clients when it restarts, and stops reporting them when it leaves. That does not bring them back, so they are added to this edge's.
// And an edge that is declared dead before it was empty stays silent, because it may only be cut off from gossip.
func (w *Wait) Complete(p Progress) Progress {
	if len(p.Edges) == 0 {
		return p
	}
	if w.latest == nil {
		w.latest, w.unfinished = make(map[uint32]Report), make(map[string]string)
	}
	p.Edges = slices.Clone(p.Edges)
	for _, e := range p.Edges {
		if w.unfinished[e.Member] = e.Edge; e.State == Complete && e.Connections == 0 {
			delete(w.unfinished, e.Member)
		}
		if e.Run != 0 {
			w.latest[e.Run] = e.Report
		}
	}
	for _, member := range p.Dead {
		if host, found := w.unfinished[member]; found {
			p.Edges = append(p.Edges, EdgeProgress{host, Report{State: Silent, Member: member}})
			p.Uncounted = slices.DeleteFunc(slices.Clone(p.Uncounted), func(other string) bool { return other == host })
		}
	}
	for run, r := range w.latest {
		if !slices.ContainsFunc(p.Edges, func(e EdgeProgress) bool { return e.Run == run }) {
			p.Edges[0].Away += r.Away
			p.Edges[0].Lost = addCounts(p.Edges[0].Lost, r.Lost)
		}
	}
	return p
}

// Judge returns the result after another look at the progress.
func (w *Wait) Judge(p Progress, now time.Time) WaitResult {
	s := p.Sum()
	if len(s.Hosts[Enabled]) > 0 {
		return Ended
	}
	if s.Losing && s.Lost > 0 { // Success is impossible, and the pause may need the operator.
		return Lost
	}
	if len(p.Edges) == 0 || s.Connections > 0 || len(s.Hosts[Upgrading]) > 0 {
		w.empty, w.silent = time.Time{}, time.Time{}
		return Waiting
	}
	if w.empty.IsZero() {
		w.empty = now
	}
	if s.Absent > 0 && now.Sub(w.empty) < w.ReturnTime {
		w.silent = time.Time{}
		return Waiting
	}
	// A state that a later version has added counts as silence.
	if slices.ContainsFunc(p.Edges, func(e EdgeProgress) bool { return e.State != Complete && e.State != TooOld }) {
		if w.silent.IsZero() {
			w.silent = now
		}
		if now.Sub(w.silent) < maxSilence {
			return Waiting
		}
	} else {
		w.silent = time.Time{}
	}
	switch {
	case s.Lost > 0:
		return Lost
	case len(s.Hosts) > 0:
		// An edge of a released version publishes its connections every two seconds, so it may not have published any for this drain yet.
		if now.Sub(w.empty) < maxSilence {
			return Waiting
		}
		return Unreported
	case s.Absent > 0 && w.ReturnTime > 0:
		return NotBack
	}
	return Done
}

// addCounts returns the sums by key. It changes neither map.
func addCounts(a, b map[string]int) map[string]int {
	if len(b) == 0 {
		return a
	}
	sums := maps.Clone(b)
	for key, n := range a {
		sums[key] += n
	}
	return sums
}

func total(counts map[string]int) (sum int) {
	for _, n := range counts {
		sum += n
	}
	return sum
}
