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

	unfinished  map[string]string // The hosts of the edges whose latest report was not complete and empty, by member.
	latest      map[uint32]Report // By the run of their edge.
	wasStopped  map[uint32]bool   // [Report].Stopped in the first report of each run.
	emptySince  time.Time         // Since when no edge has reported a connection.
	silentSince time.Time         // Since when only silent edges have been in the way.
}

// Summary adds up the reports of all edges.
type Summary struct {
	Connections, Stranded, Opaque int
	Closed                        int            // As [Report].Closed.
	Absent, Lost                  int            // The two parts of [Report].Away.
	LostAt                        map[string]int // As [Report].Lost.
	Losing                        bool
	Paused, WaitsFor              string
	Remedy                        Remedy // Of the pause in Paused.
	Evicted                       Clients
	// Hosts are the edges whose report is not complete, by its state.
	Hosts map[ReportState][]string
}

// Sum adds up the reports.
func (p Progress) Sum() Summary {
	s := Summary{Hosts: make(map[ReportState][]string)}
	for i, e := range p.Edges {
		s.Connections += e.Connections
		s.Stranded += e.Stranded
		s.Opaque += e.Opaque
		s.Closed += e.Closed
		lost := total(e.Lost)
		s.Absent += e.Away - lost
		s.Lost += lost
		s.LostAt = addCounts(s.LostAt, e.Lost)
		s.Losing = s.Losing || e.Losing
		s.Evicted.addAll(e.Evicted.Live, e.Evicted.Reasons)
		isOtherEdge := i > 0
		if isOtherEdge && e.Paused != "" {
			e.Paused += " (on " + e.Edge + ")"
		}
		if s.Paused == "" {
			s.Paused = e.Paused
			s.Remedy = e.Remedy
		}
		s.WaitsFor = cmp.Or(s.WaitsFor, e.WaitsFor)
		if e.State != Complete {
			s.Hosts[e.State] = append(s.Hosts[e.State], e.Edge)
		}
	}
	return s
}

// Departed returns how many clients the drain has taken from its endpoints so far, by a live move or by closing their connections. The
// edges keep these counts for as long as the drain lasts, so a command that is repeated gets the same number as the first one.
//
// An older edge does not report Closed. It counts its reconnecting clients only in an upstream with `move: live`.
func (s Summary) Departed() int { return s.Evicted.Live + max(s.Closed, s.Evicted.Reconnect) }

// Complete returns the progress with what the wait has seen earlier. Call it for each progress, and pass its result to [Wait.Judge].
func (w *Wait) Complete(p Progress) Progress {
	if len(p.Edges) == 0 {
		return p
	}
	p.Edges = slices.Clone(p.Edges)
	w.ignoreNewStops(p.Edges)
	w.remember(p.Edges)
	w.addDeadEdges(&p)
	w.addForgottenClients(&p)
	return p
}

// ignoreNewStops counts late clients as lost unless their node had stopped before the wait began. Operators stop a node after the wait, so
// what looks like a stop during the wait may be a network fault, and must not hide the sessions that the cluster loses.
func (w *Wait) ignoreNewStops(edges []EdgeProgress) {
	if w.wasStopped == nil {
		w.wasStopped = make(map[uint32]bool)
	}
	for i, e := range edges {
		if _, seen := w.wasStopped[e.Run]; !seen {
			w.wasStopped[e.Run] = e.Stopped
		}
		if !w.wasStopped[e.Run] {
			edges[i].Lost, edges[i].Late = addCounts(e.Lost, e.Late), nil
		}
	}
}

// remember notes the latest report of each run, and which edges have not yet reported that they are empty.
func (w *Wait) remember(edges []EdgeProgress) {
	if w.latest == nil {
		w.latest = make(map[uint32]Report)
		w.unfinished = make(map[string]string)
	}
	for _, e := range edges {
		finished := e.State == Complete && e.Connections == 0
		if finished {
			delete(w.unfinished, e.Member)
		} else {
			w.unfinished[e.Member] = e.Edge
		}
		if e.Run != 0 {
			w.latest[e.Run] = e.Report
		}
	}
}

// addDeadEdges lists each edge as silent that gossip has declared dead before it was empty. It may only be cut off from gossip, and still have clients.
func (w *Wait) addDeadEdges(p *Progress) {
	for _, member := range p.Dead {
		host, unfinished := w.unfinished[member]
		if !unfinished {
			continue
		}
		p.Edges = append(p.Edges, EdgeProgress{host, Report{State: Silent, Member: member}})
		p.Uncounted = slices.DeleteFunc(slices.Clone(p.Uncounted), func(other string) bool { return other == host })
	}
}

// addForgottenClients adds the moved and absent clients of each run that no longer reports to those of this edge. An edge forgets them when it
// restarts, and stops reporting them when it leaves, but neither brings them back.
func (w *Wait) addForgottenClients(p *Progress) {
	own := &p.Edges[0]
	for run, last := range w.latest {
		stillReports := slices.ContainsFunc(p.Edges, func(e EdgeProgress) bool { return e.Run == run })
		if !stillReports {
			own.Away += last.Away
			own.Closed += last.Closed
			own.Lost = addCounts(own.Lost, last.Lost)
			own.Evicted.Reasons = maps.Clone(own.Evicted.Reasons) // The remembered report shares the map.
			own.Evicted.addAll(last.Evicted.Live, last.Evicted.Reasons)
		}
	}
}

// Judge returns the result after another look at the progress. It waits first for the endpoints to be empty, then for the evicted clients to return, and
// then for the edges that are silent. An enabled endpoint ends the wait at once, and so does an eviction that has paused because of lost sessions.
func (w *Wait) Judge(p Progress, now time.Time) WaitResult {
	s := p.Sum()
	if len(s.Hosts[Enabled]) > 0 {
		return Ended
	}
	if s.Losing && s.Lost > 0 { // Success is impossible, and the pause may need the operator.
		return Lost
	}

	mayHaveConnections := len(p.Edges) == 0 || s.Connections > 0 || len(s.Hosts[Upgrading]) > 0
	if mayHaveConnections {
		w.emptySince = time.Time{}
		w.silentSince = time.Time{}
		return Waiting
	}
	if w.emptySince.IsZero() {
		w.emptySince = now
	}
	emptyFor := now.Sub(w.emptySince)

	clientsMayReturn := s.Absent > 0 && emptyFor < w.ReturnTime
	if clientsMayReturn {
		w.silentSince = time.Time{}
		return Waiting
	}
	if w.awaitsSilentEdge(p, now) {
		return Waiting
	}
	return w.resultWhenEmpty(s, emptyFor)
}

// awaitsSilentEdge reports whether an edge that could send a complete report has not done so, and has had less than maxSilence for it. It starts and
// resets that time. A state that a later version has added counts as silence.
func (w *Wait) awaitsSilentEdge(p Progress, now time.Time) bool {
	isSilent := func(e EdgeProgress) bool { return e.State != Complete && e.State != TooOld }
	if !slices.ContainsFunc(p.Edges, isSilent) {
		w.silentSince = time.Time{}
		return false
	}
	if w.silentSince.IsZero() {
		w.silentSince = now
	}
	return now.Sub(w.silentSince) < maxSilence
}

// resultWhenEmpty returns the result once the endpoints are empty and the times for absent clients and silent edges are over. A lost session weighs more
// than a missing report, and that weighs more than an absent client.
func (w *Wait) resultWhenEmpty(s Summary, emptyFor time.Duration) WaitResult {
	reportMissing := len(s.Hosts) > 0
	absenceCounts := w.ReturnTime > 0
	switch {
	case s.Lost > 0:
		return Lost
	case reportMissing && emptyFor < maxSilence:
		// An edge of a released version publishes its connections every two seconds, so it may not have published any for this drain yet.
		return Waiting
	case reportMissing:
		return Unreported
	case s.Absent > 0 && absenceCounts:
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
