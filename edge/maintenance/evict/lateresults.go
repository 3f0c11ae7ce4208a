package evict

// Results are all counts of live moves. The moves that are in flight when an upgrade begins finish in the previous process, which
// therefore passes its counts on again at the end.
type Results struct {
	ByGoal     map[string]LiveStats `json:"goals,omitempty"`
	ByUpstream map[string]LiveStats `json:"upstreams,omitempty"`
	Endpoints  []Count              `json:"endpoints,omitempty"`
}

// Results returns the counts for the next process.
func (r *Reconciler) Results() Results {
	results := Results{ByGoal: make(map[string]LiveStats), ByUpstream: r.LiveTotals(), Endpoints: r.tracker.Counts()}
	for id, progress := range r.Save() {
		results.ByGoal[id] = progress.Results
	}
	return results
}

// RestoreResults replaces the counts by those of the previous process. This process begins no live move during the upgrade.
func (r *Reconciler) RestoreResults(results Results) {
	r.RestoreLiveTotals(results.ByUpstream)
	r.tracker.restoreResults(results.Endpoints)
	for _, e := range r.evictions {
		if stats, found := results.ByGoal[e.goal.ID]; found {
			e.Results = stats
		}
	}
	for id, stats := range results.ByGoal {
		if progress, found := r.inherited[id]; found {
			progress.Results = stats
			r.inherited[id] = progress
		}
	}
}

func (t *Tracker) restoreResults(endpoints []Count) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, count := range endpoints {
		if count.Results != nil {
			countsOrNil := t.watched[count.Place]
			t.addWatched(count.Watched, countsOrNil).Results = count.Results
		}
	}
}
