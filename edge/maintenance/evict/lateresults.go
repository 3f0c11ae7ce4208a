package evict

// Results holds the statistics of live moves, in which a client changes its node but stays connected. Moves that are in flight when an
// upgrade begins finish in the previous process. So that process sends the statistics to its successor once more when it has finished.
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
			existing := t.watched[count.Place] // If this process does not track the endpoint yet, addWatched creates its counts.
			t.addWatched(count.Watched, existing).Results = count.Results
		}
	}
}
