package certs

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/watch"
)

// reloader keeps the latest successful result of load, and calls load again when a file changes. [Store] and [ClientStore] embed it.
type reloader[M any] struct {
	name         string
	log          *slog.Logger
	watcher      *watch.Watcher // only used by newReloader and run
	load         func(*slog.Logger) (*M, error)
	pollInterval time.Duration

	current atomic.Pointer[M]
	loads   atomic.Uint64 // Incremented after each change of current.

	mu           sync.Mutex
	loadedAt     time.Time
	loadErr      error // The reported error while the files cannot be loaded, or nil.
	failingSince time.Time
}

func newReloader[M any](name string, log *slog.Logger, files []string, load func(*slog.Logger) (*M, error)) (*reloader[M], error) {
	r := &reloader[M]{name: name, log: log, watcher: watch.New(files...), load: load, pollInterval: watch.PollInterval}
	if err := r.watcher.Refresh(r.replace); err != nil {
		return nil, err
	}
	return r, nil
}

// run polls the files until ctx ends. It reports invalid files only if a retry fails too, because they may be in the middle of an update: a
// key is often written after its certificate. afterPoll may be nil.
func (r *reloader[M]) run(ctx context.Context, afterPoll func(now time.Time)) {
	r.watcher.Run(ctx, watch.Options{Load: r.reload, Report: r.report, Tick: afterPoll, Settle: true, Interval: r.pollInterval})
}

// replace calls load, and makes its result current unless it fails.
func (r *reloader[M]) replace() error {
	loaded, err := r.load(r.log)
	if err != nil {
		return err
	}
	r.current.Store(loaded)
	r.loads.Add(1)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loadErr, r.failingSince, r.loadedAt = nil, time.Time{}, time.Now()
	return nil
}

// reload is replace with a line in the log.
func (r *reloader[M]) reload() error {
	previousErr := r.failure()
	if err := r.replace(); err != nil {
		return err
	}
	if previousErr != nil {
		r.log.Info("TLS files are valid again and in use", "name", r.name)
	} else {
		r.log.Info("changed TLS files are in use", "name", r.name)
	}
	return nil
}

func (r *reloader[M]) report(err error) {
	r.log.Error("changed TLS files cannot be used; the previous files stay in use", "name", r.name, "error", err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.loadErr == nil {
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
