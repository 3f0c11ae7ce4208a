// Package problems decides what needs an operator's attention, such as an endpoint that is down. The status, the dashboard, the metrics and
// the log all show the same [List] and have no rules of their own, so they cannot disagree.
package problems

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/logins"
)

const (
	// interval is how often the list is updated while nobody asks for it.
	interval = 2 * time.Second
	// inheritedFor is how long a new process keeps the problems of the previous one, until its own measurements can confirm them.
	inheritedFor = 10 * time.Second
)

// Options configure a [List].
type Options struct {
	// Facts returns the present state of the edge.
	Facts func(now time.Time) Facts
	// Paused reports whether another process is responsible for the list, during an upgrade. Otherwise both would log each change.
	Paused func() bool
	Log    *slog.Logger
}

// List is the list of problems of a process. It is safe for concurrent use.
type List struct {
	o Options

	mu      sync.Mutex
	trends  trends
	judge   logins.Judge
	entries map[identity]*entry
}

type identity struct {
	kind    problem.Kind
	subject string
}

func identityOf(p problem.Problem) identity { return identity{kind: p.Kind, subject: p.Subject} }

// entry is a problem that the rules have found.
type entry struct {
	problem.Problem
	listed    bool      // It has lasted for the delay of its kind.
	keepUntil time.Time // It does not end before this time.
}

// New returns an empty list.
func New(o Options) *List { return &List{o: o, entries: make(map[identity]*entry)} }

// Run keeps the list up to date until ctx ends.
func (l *List) Run(ctx context.Context) {
	for {
		l.Current()
		if !beat.Sleep(ctx, beat.Until(interval)) {
			return
		}
	}
}

// Current updates the list and returns it: critical problems first, and the oldest first among equals.
func (l *List) Current() []problem.Problem {
	if !l.o.Paused() {
		l.update()
	}
	return l.Latest()
}

// Latest returns the list as it was at the latest update.
func (l *List) Latest() (all []problem.Problem) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if e.listed {
			all = append(all, e.Problem)
		}
	}
	slices.SortFunc(all, func(a, b problem.Problem) int {
		// "critical" sorts before "warning".
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), a.Since.Compare(b.Since), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject))
	})
	return all
}

// Restore continues the list of the previous process, so that its problems keep their beginning and are not logged again.
func (l *List) Restore(previous []problem.Problem) {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.entries)
	for _, p := range previous {
		e := &entry{Problem: p, listed: true}
		if p.Kind.Delay() > 0 { // The other kinds need no grace period, because this process lists them as soon as it finds them.
			e.keepUntil = time.Now().Add(inheritedFor)
		}
		l.entries[identityOf(p)] = e
	}
}

// SaveLogins returns the history of clients and their logins, so that a problem about failing logins survives an upgrade.
func (l *List) SaveLogins() []logins.History {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.judge.Save()
}

// RestoreLogins continues from the result of [List.SaveLogins] in the previous process.
func (l *List) RestoreLogins(previous []logins.History) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.judge.Restore(previous)
}

// update applies the rules to the present facts. A problem ends as soon as the rules no longer find it, unless it [entry.lingers].
func (l *List) update() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	gone := maps.Clone(l.entries)
	var pending []problem.Kind // The kinds of the problems that are found, but not listed yet.
	for _, p := range find(l.o.Facts(now), &l.trends, &l.judge, now) {
		delete(gone, identityOf(p))
		e := l.confirm(p, now)
		if !e.listed {
			pending = append(pending, p.Kind)
		}
	}
	for _, e := range gone {
		if !e.lingers(pending, now) {
			l.end(e, now)
		}
	}
}

// confirm records that a problem exists now, and lists it once it has lasted for the delay of its kind. It needs l.mu.
func (l *List) confirm(p problem.Problem, now time.Time) *entry {
	e := l.entries[identityOf(p)]
	if e == nil {
		e = &entry{Since: now}
		l.entries[identityOf(p)] = e
	}
	p.Since = e.Since
	e.Problem = p
	e.keepUntil = time.Time{}
	hasLasted := now.Sub(p.Since) >= p.Kind.Delay()
	if hasLasted && !e.listed {
		e.listed = true
		l.logOf(p).Warn("problem began", "kind", string(p.Kind), "severity", string(p.Severity), "subject", p.Subject, "reason", p.Message, "remedy", p.Remedy)
	}
	return e
}

// end removes a problem, and logs that if it was listed. It needs l.mu.
func (l *List) end(e *entry, now time.Time) {
	delete(l.entries, identityOf(e.Problem))
	if e.listed {
		l.logOf(e.Problem).Info("problem ended", "kind", string(e.Kind), "subject", e.Subject, "after", now.Sub(e.Since).Round(time.Second).String())
	}
}

func (l *List) logOf(p problem.Problem) *slog.Logger {
	if p.Node == "" {
		return l.o.Log
	}
	return l.o.Log.With("node", p.Node)
}

// lingers reports whether a problem stays although the rules no longer find it. An inherited problem stays until this process
// could have confirmed it. A listed problem stays while one that may replace it waits for its delay, so that the list has no gap.
func (e *entry) lingers(pending []problem.Kind, now time.Time) bool {
	if now.Before(e.keepUntil) {
		return true
	}
	replaces := func(k problem.Kind) bool { return k.MayReplace(e.Kind) }
	return e.listed && slices.ContainsFunc(pending, replaces)
}
