// Package problems decides what needs an operator's attention. The status, the dashboard, the metrics and the log all show its one list,
// and have no rules of their own.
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
		select {
		case <-ctx.Done():
			return
		case <-beat.After(interval):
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
		if p.Kind.Delay() > 0 { // The others are known at once.
			e.keepUntil = time.Now().Add(inheritedFor)
		}
		l.entries[identity{p.Kind, p.Subject}] = e
	}
}

// SaveLogins returns what is known of the fleet and its logins, so that an upgrade does not end a lockout.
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

func (l *List) update() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	gone := maps.Clone(l.entries)
	loginsChange := false // Failing logins have another kind or subject, which is not listed yet.
	for _, p := range find(l.o.Facts(now), &l.trends, &l.judge, now) {
		id := identity{p.Kind, p.Subject}
		delete(gone, id)
		e := l.entries[id]
		if e == nil {
			e = &entry{Problem: problem.Problem{Since: now}}
			l.entries[id] = e
		}
		p.Since, e.keepUntil = e.Since, time.Time{}
		e.Problem = p
		if !e.listed && now.Sub(p.Since) >= p.Kind.Delay() {
			e.listed = true
			l.o.Log.Warn("problem began", "kind", string(p.Kind), "severity", string(p.Severity), "subject", p.Subject, "reason", p.Message, "remedy", p.Remedy)
		}
		loginsChange = loginsChange || (isAboutLogins(p.Kind) && !e.listed)
	}
	for id, e := range gone {
		awaitsSuccessor := loginsChange && e.listed && isAboutLogins(e.Kind)
		if now.Before(e.keepUntil) || awaitsSuccessor {
			continue
		}
		delete(l.entries, id)
		if e.listed {
			l.o.Log.Info("problem ended", "kind", string(e.Kind), "subject", e.Subject, "after", now.Sub(e.Since).Round(time.Second).String())
		}
	}
}
