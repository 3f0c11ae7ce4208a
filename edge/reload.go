package edge

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/watch"
)

// stableFor is how long the configuration file must stay unchanged before auto_reload reads it, so that a half-written file is not applied.
const stableFor = 2 * time.Second

// maxLoggedChanges limits the line that a reload logs. The API lists all changes.
const maxLoggedChanges = 20

// trigger is what has caused a reload.
type trigger string

const (
	// A requested reload is always carried out and reported.
	requested trigger = "request"
	// An automatic reload is skipped if it would change nothing, and does not report the same failure twice for one version of the file.
	automatic trigger = "auto_reload"
	// A reload that was postponed for lack of memory is repeated. It does not report the same failure twice either.
	repeated trigger = "retry"
)

// reloader reads the configuration again when it is told to or when the file changes, and reports the result.
type reloader struct {
	life     *lifecycle
	current  *currentGeneration
	upgrades *upgrade.Tracker
	read     func() (*configs.Config, configs.Problems)
	apply    func(*component.Set, *configs.Config, configs.Problems) error
	files    *filecache.Cache
	file     string // Empty without a configuration file.
	log      *slog.Logger

	metrics reloadMetrics
	turns   atomic.Uint64 // It counts the reloads.
	failed  atomic.Pointer[admin.FailedReload]

	failedFile os.FileInfo // The version of the file whose failure was reported last. Only reloads use it, which run one at a time.
}

// failure returns nil unless the latest reload has failed.
func (r *reloader) failure() *admin.FailedReload { return r.failed.Load() }

// reload reads and applies the configuration, and returns what has changed.
func (r *reloader) reload(by trigger) (result admin.Reload, err error) {
	err = r.life.configure(func(components *component.Set) (err error) {
		began, file := time.Now(), r.stat()
		postponed := r.files.Reload(func() bool {
			result, err = r.load(components, by, file)
			return result.Reloaded
		})
		turn := r.turns.Add(1)
		if postponed && err != nil {
			delay := watch.RetryDelay(watch.ErrPostponed, time.Since(began))
			r.life.goUntilClose(func(ctx context.Context) { r.repeat(ctx, turn, file, delay) })
		}
		return err
	})
	if by == requested && (errors.Is(err, errDraining) || errors.Is(err, errUpgrading)) {
		r.reportFailure(by, err)
	}
	if skipped := err == nil && !result.Reloaded; !skipped {
		r.reopenAccessLog()
	}
	return result, err
}

// repeat repeats a postponed reload, unless another reload comes first, or the file is no longer the one that was to be applied.
func (r *reloader) repeat(ctx context.Context, turn uint64, file os.FileInfo, delay time.Duration) {
	for beat.Sleep(ctx, delay) && r.turns.Load() == turn && watch.Unchanged(file, r.stat()) {
		if _, err := r.reload(repeated); !errors.Is(err, errUpgrading) {
			return
		}
	}
}

// stat returns nil if there is no configuration file.
func (r *reloader) stat() os.FileInfo {
	info, _ := os.Stat(r.file)
	return info
}

func (r *reloader) load(components *component.Set, by trigger, file os.FileInfo) (result admin.Reload, err error) {
	c, problems := r.read()
	before := r.current.Load().config
	changed := !reflect.DeepEqual(c, before)
	previous := r.failed.Load()
	if by == automatic && !changed && previous == nil {
		return result, nil
	}
	err = r.apply(components, c, problems)
	if err != nil {
		failure := &admin.FailedReload{At: time.Now(), Problems: strings.Split(strings.TrimSpace(err.Error()), "\n")}
		// An edit that does not correct the mistake is reported too, or it would seem that nobody has noticed the edit.
		isRetry := previous != nil && slices.Equal(previous.Problems, failure.Problems) && watch.Unchanged(r.failedFile, file)
		if by == requested || !isRetry {
			r.failed.Store(failure)
			r.failedFile = file
			r.reportFailure(by, err)
		}
		return result, err
	}
	r.failed.Store(nil)
	r.metrics.results.WithLabelValues("ok").Inc()
	r.metrics.lastSuccess.SetToCurrentTime()
	result = admin.Reload{Reloaded: true, Unchanged: !changed, Changes: configs.Changes(before, c)}
	for _, p := range problems {
		result.Warnings = append(result.Warnings, p.String())
	}
	details := []any{"trigger", string(by), "changed", changed}
	if len(result.Changes) > 0 {
		details = append(details, "changes", strings.Join(numtext.FirstOf(result.Changes, maxLoggedChanges), "; "))
	}
	r.log.Info("reloaded", details...)
	return result, nil
}

// reopenAccessLog is part of every reload, because many logrotate rules reload nginx instead of sending SIGUSR1. Even a reload that fails
// reopens the log, or the lines would go to a file that logrotate deletes later. An error does not fail the reload. The access log
// reports it as a problem, which "mqedge reload" prints.
//
// It may wait for the disk, so it must not be called with the lifecycle's lock.
func (r *reloader) reopenAccessLog() {
	if err := r.current.accessLog().ReopenIfOnDisk(); err != nil {
		r.log.Error("cannot reopen the log files", "error", err)
	}
}

func (r *reloader) reportFailure(by trigger, err error) {
	r.metrics.results.WithLabelValues("failed").Inc()
	r.log.Error("reload failed; the previous configuration stays in use", "error", err, "trigger", string(by))
}

// useAutoReload watches the configuration file while auto_reload is on.
func (p *planner) useAutoReload() error {
	if !p.g.config.AutoReload || p.options.ConfigFile == "" {
		return nil
	}
	_, err := component.Use(p.plan, component.Spec[*watch.Watcher]{
		Name:      "auto_reload",
		Stateless: "a new watcher compares the file with the configuration in force", // Why an upgrade passes nothing on.
		Open:      func(*watch.Watcher) (*watch.Watcher, error) { return watch.New(p.options.ConfigFile), nil },
		Run:       p.reloader.watch,
	})
	return err
}

func (r *reloader) watch(ctx context.Context, w *watch.Watcher) {
	w.Run(ctx, watch.Options{Stable: stableFor, Load: func() error { return r.autoReload(ctx) }})
}

// autoReload reloads for the watcher, which tries again after an error.
func (r *reloader) autoReload(ctx context.Context) error {
	if r.upgrades.Running() {
		return errUpgrading
	}
	// A reload that turns auto_reload off waits until the watcher has ended, so it cannot run in the watcher's goroutine.
	result := make(chan error, 1)
	r.life.goUntilClose(func(context.Context) {
		_, err := r.reload(automatic)
		result <- err
	})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
