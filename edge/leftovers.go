package edge

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/statedir"
	"github.com/mqedge/mqedge/internal/atomicfile"
	"github.com/mqedge/mqedge/internal/diskjob"
)

// leftoversTimeout is how long the removal of leftovers from a stalled disk may delay a reload or a stop.
const leftoversTimeout = time.Second

// useLeftoverRemoval removes the temporary files that crashes have left, after a start and whenever a reload changes the directories.
func (p *planner) useLeftoverRemoval() error {
	dirs, upgrades := stateDirectories(p.g.config, p.g.state.Files), p.upgrades
	_, err := component.Use(p.plan, component.Spec[[]string]{
		Name: "leftover removal", Settings: dirs,
		Stateless: "the next process reads the directories itself", // Why an upgrade passes nothing on.
		Open:      func([]string) ([]string, error) { return dirs, nil },
		Run: func(ctx context.Context, dirs []string) {
			upgrades.AwaitRelease(ctx) // Until then, the state files belong to the previous process.
			if ctx.Err() != nil {
				return
			}
			_ = diskjob.NewRunner(leftoversTimeout).Do(func() error {
				for _, dir := range dirs {
					atomicfile.RemoveLeftovers(dir)
				}
				return nil
			})
		},
	})
	return err
}

// stateDirectories returns the sorted directories in which mqedge writes files with package atomicfile.
func stateDirectories(c *configs.Config, state statedir.Files) (dirs []string) {
	addFile := func(file string) {
		if file != "" {
			dirs = append(dirs, filepath.Dir(file))
		}
	}
	for _, file := range state.Paths() {
		addFile(file)
	}
	for _, l := range c.Listeners {
		if l.TLS == nil {
			continue
		}
		addFile(l.TLS.TicketKeysFile)
		if l.TLS.ACME != nil {
			dirs = append(dirs, l.TLS.ACME.StateDir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
