package edge

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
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
	// An automatic reload is skipped if it would change nothing, and does not report the same failure twice.
	automatic trigger = "auto_reload"
)

// Reload loads and applies the configuration again. On error the previous one stays in force. For a file that cannot be used the error is a [*ConfigError].
func (e *Edge) Reload() error {
	_, err := e.reload(requested)
	return err
}

// ReloadFailed reports whether the latest reload failed, so that the file differs from the configuration in force.
func (e *Edge) ReloadFailed() bool { return e.failedReload.Load() != nil }

// reload returns how the configuration in the file differs from the one that was in force.
func (e *Edge) reload(by trigger) (result admin.Reload, err error) {
	if err = e.lockForLoad(); err != nil {
		if by == requested {
			e.reportReloadFailure(by, err)
		}
		return result, err
	}
	defer e.mu.Unlock()
	c, problems := e.options.Load()
	before := e.current.Load().config
	changed := !reflect.DeepEqual(c, before)
	previous := e.failedReload.Load()
	if by == automatic && !changed && previous == nil {
		return result, nil
	}
	if err = e.apply(c, problems); err != nil {
		failure := &admin.FailedReload{At: time.Now(), Problems: strings.Split(strings.TrimSpace(err.Error()), "\n")}
		if by == requested || previous == nil || !slices.Equal(previous.Problems, failure.Problems) {
			e.failedReload.Store(failure)
			e.reportReloadFailure(by, err)
		}
		return result, err
	}
	e.failedReload.Store(nil)
	e.reloads.WithLabelValues("ok").Inc()
	e.lastReload.SetToCurrentTime()
	result = admin.Reload{Reloaded: true, Unchanged: !changed, Changes: configs.Changes(before, c)}
	for _, p := range problems {
		result.Warnings = append(result.Warnings, p.String())
	}
	details := []any{"trigger", string(by), "changed", changed}
	if len(result.Changes) > 0 {
		details = append(details, "changes", strings.Join(firstOf(result.Changes, maxLoggedChanges), "; "))
	}
	e.log.Info("reloaded", details...)
	return result, nil
}

func (e *Edge) reportReloadFailure(by trigger, err error) {
	e.reloads.WithLabelValues("failed").Inc()
	e.log.Error("reload failed; the previous configuration stays in use", "error", err, "trigger", string(by))
}

// useAutoReload watches the configuration file while auto_reload is on.
func (e *Edge) useAutoReload(plan *component.Plan, g *generation) error {
	if !g.config.AutoReload || e.options.ConfigFile == "" {
		return nil
	}
	_, err := component.Use(plan, component.Spec[*watch.Watcher]{
		Name:      "auto_reload",
		Stateless: "a new watcher compares the file with the configuration in force",
		Open:      func(*watch.Watcher) (*watch.Watcher, error) { return watch.New(e.options.ConfigFile), nil },
		Run: func(ctx context.Context, w *watch.Watcher) {
			w.Run(ctx, watch.Options{Stable: stableFor, Load: func() error { return e.autoReload(ctx) }})
		},
	})
	return err
}

// autoReload reloads for the watcher, which tries again after an error.
func (e *Edge) autoReload(ctx context.Context) error {
	if e.upgrades.Running() {
		return errUpgrading
	}
	// A reload that turns auto_reload off waits until the watcher has ended, so it cannot run in the watcher's goroutine.
	result := make(chan error, 1)
	e.lingering.Go(func() {
		_, err := e.reload(automatic)
		result <- err
	})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
