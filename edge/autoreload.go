package edge

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/internal/watch"
)

// stableFor is how long the configuration file must stay unchanged before auto_reload reads it, so that a half-written file is not applied.
const stableFor = 2 * time.Second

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

// autoReload reloads in another goroutine, because a reload that turns auto_reload off waits until the watcher has ended.
func (e *Edge) autoReload(ctx context.Context) error {
	result := make(chan error, 1)
	e.lingering.Go(func() {
		if c, _ := e.options.Load(); reflect.DeepEqual(c, e.current.Load().config) {
			result <- nil
			return
		}
		result <- e.Reload()
	})
	select {
	case err := <-result:
		if errors.Is(err, errUpgrading) {
			return watch.ErrUnfinished
		}
		return nil
	case <-ctx.Done():
		return nil
	}
}
