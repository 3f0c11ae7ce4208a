package exhook

import (
	"maps"
	"slices"
	"time"
	"unicode"
)

const (
	// maxNodeLabels limits the cardinality of the metric label "node". Further nodes are counted under otherNodes.
	maxNodeLabels = 64
	// labelKeptFor is how long a node must make no calls before another node may take its label. A node that dies does not say so, and
	// only its silence shows that it is gone.
	labelKeptFor = 30 * time.Second
	otherNodes   = "other"
)

// nodeLabels decides which EMQX nodes have their own series in the metrics. A call stays in the series in which it was first counted, so no
// counter falls when a label passes to another node. Only the event loop uses it.
type nodeLabels struct {
	byName map[string]*nodeSeries // Nodes of several clusters may share a name.
	other  uint64
}

// nodeSeries counts the calls of the nodes with one name.
type nodeSeries struct {
	name      string
	labelled  bool
	calls     uint64 // The calls that were made while it had a label.
	uncounted uint64 // New calls, which update has yet to add to calls or to nodeLabels.other.
	calledAt  time.Time
	present   bool // Set during update if a node with this name still exists.
}

func (s *nodeSeries) silent(now time.Time) bool { return now.Sub(s.calledAt) > labelKeptFor }

// update counts the calls since the previous update, and returns the totals by label.
func (l *nodeLabels) update(now time.Time, nodes []*node) map[string]uint64 {
	all := l.seriesOf(now, nodes)
	assignLabels(now, all)
	totals := make(map[string]uint64)
	for _, s := range all {
		if s.labelled {
			s.calls += s.uncounted
			totals[s.name] = s.calls
		} else {
			l.other += s.uncounted
		}
		s.uncounted, s.present = 0, false
	}
	if l.other > 0 {
		totals[otherNodes] += l.other
	}
	return totals
}

// seriesOf returns the series of the given nodes, with their new calls in uncounted. It deletes all other series.
func (l *nodeLabels) seriesOf(now time.Time, nodes []*node) (all []*nodeSeries) {
	if l.byName == nil {
		l.byName = make(map[string]*nodeSeries)
	}
	for _, n := range nodes {
		name := replaceUnprintable(n.broker.Node, unicode.ReplacementChar) // Any caller can choose the name.
		s := l.byName[name]
		if s == nil {
			s = &nodeSeries{name: name}
			l.byName[name] = s
		}
		if !s.present {
			s.present, all = true, append(all, s)
		}
		if calls := n.calls.Load(); calls > n.countedCalls {
			s.uncounted += calls - n.countedCalls
			s.calledAt, n.countedCalls = now, calls
		}
	}
	maps.DeleteFunc(l.byName, func(_ string, s *nodeSeries) bool { return !s.present })
	return all
}

// assignLabels hands out the free labels. If none is left, active nodes take the labels of the nodes that have been silent longest.
func assignLabels(now time.Time, all []*nodeSeries) {
	free := maxNodeLabels
	for _, s := range all {
		if s.labelled {
			free--
		}
	}
	var silent, calling []*nodeSeries
	for _, s := range all {
		if !s.labelled && free > 0 {
			s.labelled = true
			free--
		}
		switch {
		case s.labelled && s.silent(now):
			silent = append(silent, s)
		case !s.labelled && !s.silent(now):
			calling = append(calling, s)
		}
	}
	slices.SortStableFunc(silent, func(a, b *nodeSeries) int { return a.calledAt.Compare(b.calledAt) })
	for i := range min(len(silent), len(calling)) {
		silent[i].labelled, calling[i].labelled = false, true
	}
}
