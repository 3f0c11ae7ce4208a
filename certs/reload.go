package certs

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/watch"
)

// loadFunc reads all files of a store. It gets the chains that are in use, and also returns the chains that its result presents.
type loadFunc[M any] func(log *slog.Logger, inUse []presentedChain) (*M, []presentedChain, error)

// reloader keeps the latest successful result of load, and calls load again when a file changes. [Store] and [ClientStore] embed it.
type reloader[M any] struct {
	name         string
	log          *slog.Logger
	load         loadFunc[M]
	pollInterval time.Duration

	// Only newReloader and run use these fields.
	watcher     *watch.Watcher
	chains      []presentedChain // The chains of current.
	withholding bool             // One of the chains stands in for its file, and the watcher has not yet been told to load again.

	current atomic.Pointer[M]
	loads   atomic.Uint64 // Incremented after each change of current.

	mu           sync.Mutex
	loadedAt     time.Time
	loadErr      error // The reported error while the files cannot be loaded or a chain is withheld, or nil.
	failingSince time.Time
}

func newReloader[M any](name string, log *slog.Logger, files []string, load loadFunc[M]) (*reloader[M], error) {
	r := &reloader[M]{name: name, log: log, watcher: watch.New(files...), load: load, pollInterval: watch.PollInterval}
	if err := r.watcher.Refresh(r.replace); err != nil {
		return nil, err
	}
	return r, nil
}

// run polls the files until ctx ends. It reports invalid files only if a retry fails too, because they may be in the middle of an update: a
// key is often written after its certificate. afterPoll may be nil.
func (r *reloader[M]) run(ctx context.Context, afterPoll func(now time.Time)) {
	tick := func(now time.Time) {
		if r.withholding && withholdsNeedlessly(r.chains, now) {
			r.withholding = false // If the load fails, the watcher repeats it at its own pace.
			r.watcher.Forget()
		}
		if afterPoll != nil {
			afterPoll(now)
		}
	}
	r.watcher.Run(ctx, watch.Options{Load: r.reload, Report: r.report, Tick: tick, Settle: true, Interval: r.pollInterval})
}

// replace calls load, and makes its result current unless it fails.
func (r *reloader[M]) replace() error {
	loaded, chains, err := r.load(r.log, r.chains)
	if err != nil {
		return err
	}
	r.current.Store(loaded)
	r.loads.Add(1)
	logRenewals(r.log, r.name, r.chains, chains)
	r.chains = chains
	r.withholding = slices.ContainsFunc(chains, func(c presentedChain) bool { return c.withheld != nil })
	r.setFailure(withheldError(chains, time.Now()))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loadedAt = time.Now()
	return nil
}

// reload is replace with a line in the log.
func (r *reloader[M]) reload() error {
	previousErr := r.failure()
	if err := r.replace(); err != nil {
		return err
	}
	isInvalid := func(c presentedChain) bool { return c.expiries.firstInvalid(time.Now()) != nil }
	switch withheld := r.failure(); {
	case withheld != nil:
		r.log.Error("changed certificate is not valid now; the previous certificate stays in use", "name", r.name, "error", withheld)
	case previousErr != nil && !slices.ContainsFunc(r.chains, isInvalid):
		r.log.Info("TLS files are valid again and in use", "name", r.name)
	default:
		r.log.Info("changed TLS files are in use", "name", r.name)
	}
	return nil
}

func (r *reloader[M]) report(err error) {
	r.log.Error("changed TLS files cannot be used; the previous files stay in use", "name", r.name, "error", err)
	r.setFailure(err)
}

// setFailure sets the error that the status shows. nil removes it.
func (r *reloader[M]) setFailure(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil:
		r.failingSince = time.Time{}
	case r.loadErr == nil:
		r.failingSince = time.Now()
	}
	r.loadErr = err
}

func (r *reloader[M]) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.loadErr
}

func (r *reloader[M]) fillStatus(s *Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Name, s.LoadedAt, s.ErrorSince = r.name, r.loadedAt, r.failingSince
	if r.loadErr != nil {
		s.Error = r.loadErr.Error()
	}
}
