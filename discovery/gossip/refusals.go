package gossip

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"
)

// summaryInterval is the minimum time between two log lines about the same kind of refusal.
const summaryInterval = time.Minute

// refusals counts data of others that was refused. It logs the first refusal of each kind, and then a summary at an interval, because a
// faulty sender repeats itself.
type refusals struct {
	log *slog.Logger

	mu     sync.Mutex
	counts map[string]uint64
	recent map[string]*recentRefusals
	named  map[string]bool // counted by addOnce
}

type recentRefusals struct {
	count  int
	last   string
	logged time.Time
}

// maxNamed limits the memory of addOnce. When it is reached, the memory is cleared.
const maxNamed = 10_000

func newRefusals(log *slog.Logger) *refusals {
	return &refusals{
		log:    log,
		counts: make(map[string]uint64),
		recent: make(map[string]*recentRefusals),
		named:  make(map[string]bool),
	}
}

// add counts a refusal. The reason is one of the constants; what describes the data and its sender.
func (r *refusals) add(reason, what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count(reason, what)
}

// addOnce counts data only once that is checked repeatedly.
func (r *refusals) addOnce(reason, what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.named[reason+what] {
		return
	}
	if len(r.named) >= maxNamed {
		clear(r.named)
	}
	r.named[reason+what] = true
	r.count(reason, what)
}

func (r *refusals) count(reason, what string) {
	r.counts[reason]++
	recent := r.recent[reason]
	if recent == nil {
		recent = &recentRefusals{}
		r.recent[reason] = recent
	}
	recent.count++
	recent.last = what
	if time.Since(recent.logged) >= summaryInterval {
		r.report(reason, recent)
	}
}

// report logs the refusals since the last line.
func (r *refusals) report(reason string, recent *recentRefusals) {
	r.log.LogAttrs(context.Background(), slog.LevelWarn, "gossip refused data from other members",
		slog.String("reason", reason), slog.Int("count", recent.count), slog.String("last", recent.last))
	recent.count, recent.logged = 0, time.Now()
}

// summarize logs refusals that were counted but not logged yet.
func (r *refusals) summarize() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for reason, recent := range r.recent {
		if recent.count > 0 && time.Since(recent.logged) >= summaryInterval {
			r.report(reason, recent)
		}
	}
}

func (r *refusals) snapshot() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}
