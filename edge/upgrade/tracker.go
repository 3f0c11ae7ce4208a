package upgrade

import (
	"context"
	"maps"
	"sync/atomic"
	"time"
)

// unknownCount means that the previous process has not reported its connections yet.
const unknownCount = -1

// Counts are the upgrades since the first process. Each process passes them to the next.
type Counts struct {
	OK     uint64 `json:"ok"`
	Failed uint64 `json:"failed"`
}

// Tracker knows where a process stands in the upgrade that started it and in the one that replaces it. Its methods take no locks,
// and may be called concurrently. It implements [prometheus.Collector].
type Tracker struct {
	version  string
	released chan struct{}

	frozen, replaced atomic.Bool
	previousConns    atomic.Int64 // The previous process's connection count, or unknownCount.
	previousInSetup  atomic.Int64 // How many of previousConns are still being set up.
	ok, failed       atomic.Uint64
	report           atomic.Pointer[Report]
}

// NewTracker returns the tracker of a process with this version. previous is nil unless an upgrade has started the process.
func NewTracker(version string, previous *Predecessor) *Tracker {
	t := &Tracker{version: version, released: make(chan struct{})}
	if previous == nil {
		t.NoteRelease()
		return t
	}
	t.previousConns.Store(unknownCount)
	return t
}

// Running reports whether this process takes part in an upgrade: as the old process from the moment its state is saved until the
// upgrade has failed, and as the new process until [Tracker.Released] is true.
func (t *Tracker) Running() bool { return t.Frozen() || !t.Released() }

// Frozen reports whether the state of this process has been saved for another one, so that changes to it would be lost.
func (t *Tracker) Frozen() bool { return t.frozen.Load() }

// Replaced reports whether a new process has replaced this one.
func (t *Tracker) Replaced() bool { return t.replaced.Load() }

// Released reports whether the previous process, if any, has given up what the two cannot share: gossip, the admin address and state files.
func (t *Tracker) Released() bool {
	select {
	case <-t.released:
		return true
	default:
		return false
	}
}

// AwaitRelease returns when [Tracker.Released] is true, or when ctx ends.
func (t *Tracker) AwaitRelease(ctx context.Context) {
	select {
	case <-t.released:
	case <-ctx.Done():
	}
}

// PreviousHasClients reports whether an earlier process may still have clients at endpoints. It is true until the previous
// process has reported none or has ended. Connections that are being set up do not count, because one may stay silent for a minute.
func (t *Tracker) PreviousHasClients() bool { return t.PreviousClients() > t.PreviousUnserved() }

// PreviousUnserved returns how many of [Tracker.PreviousClients] are still being set up.
func (t *Tracker) PreviousUnserved() int { return int(t.previousInSetup.Load()) }

// PreviousClients returns the number of connections that earlier processes have, including those in setup. An unknown number counts as one.
func (t *Tracker) PreviousClients() int {
	if n := t.previousConns.Load(); n != unknownCount {
		return int(n)
	}
	return 1
}

// Report returns the report of the latest upgrade, or nil if there was none. Do not change it.
func (t *Tracker) Report() *Report { return t.report.Load() }

// Counts returns the numbers of upgrades, for the next process.
func (t *Tracker) Counts() Counts { return Counts{OK: t.ok.Load(), Failed: t.failed.Load()} }

// The old process calls the following methods, in this order.

// Begin records that an upgrade has been requested.
func (t *Tracker) Begin(now time.Time) { t.Publish(Report{State: Starting, At: now}) }

// Freeze records that the state is about to be saved.
func (t *Tracker) Freeze() { t.frozen.Store(true) }

// Publish shows the progress of the upgrade that replaces this process.
func (t *Tracker) Publish(r Report) {
	r.Version = t.version
	r.Connections = max(r.Connections, r.Moved) // Clients that were accepted after the count move too.
	t.report.Store(&r)
}

// Replace records that the new process has taken the place of this one.
func (t *Tracker) Replace() {
	t.ok.Add(1)
	t.replaced.Store(true)
}

// Fail records that the upgrade has failed and this process continues.
func (t *Tracker) Fail(now time.Time, err error) {
	t.failed.Add(1)
	t.Publish(Report{State: Failed, At: now, Error: err.Error()})
	t.frozen.Store(false)
}

// The new process calls the following methods, in this order.

// Restore continues from the counts of the previous process, and counts the upgrade that started this one.
func (t *Tracker) Restore(before Counts) {
	t.ok.Store(before.OK + 1)
	t.failed.Store(before.Failed)
}

// Inherit records that this process takes the place of one with that version.
func (t *Tracker) Inherit(now time.Time, version string) {
	t.report.Store(&Report{State: Done, At: now, Version: version})
}

// Arrive records how many connections have been handed over to this process, and why others have not. It returns the new report.
func (t *Tracker) Arrive(now time.Time, moved int, took time.Duration, staying map[string]int) Report {
	r := Report{State: Done, At: now, Version: t.Report().Version, Connections: moved, Moved: moved, Took: took, Reasons: staying}
	for _, n := range staying {
		r.Connections += n
		r.Draining += n
	}
	t.report.Store(&r)
	return r
}

// NoteRelease records that the previous process has released what the two cannot share, and that this process has its latest state.
func (t *Tracker) NoteRelease() { close(t.released) }

// ArriveLate records that a connection which was still being set up has been handed over.
func (t *Tracker) ArriveLate() {
	before := t.Report()
	if before == nil || before.State != Done { // It is the report of the next upgrade.
		return
	}
	r := *before
	r.Moved++
	r.Draining = max(r.Draining-1, 0)
	r.Reasons = maps.Clone(r.Reasons)
	switch r.Reasons[connecting] {
	case 0: // It has come from a process before the previous one.
		r.Connections++
	case 1:
		delete(r.Reasons, connecting)
	default:
		r.Reasons[connecting]--
	}
	t.report.CompareAndSwap(before, &r)
}

// SetPreviousClients records the number of connections that earlier processes still have, and how many of them are being set up.
func (t *Tracker) SetPreviousClients(n, inSetup int) {
	t.previousInSetup.Store(int64(inSetup))
	t.previousConns.Store(int64(n))
	// The report may already be that of the next upgrade, which this number does not belong to.
	if before := t.Report(); before != nil && before.State == Done && before.Draining != n {
		r := *before
		r.Draining = n
		t.report.CompareAndSwap(before, &r)
	}
}
