package edge

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/watch"
)

// scarceMemory refuses every reservation until it is set.
type scarceMemory struct{ atomic.Bool }

func (m *scarceMemory) KeepFree(_, _ int64) {}

func (m *scarceMemory) Reserve(int64) error {
	if m.Load() {
		return nil
	}
	return errors.New("full")
}

func TestAPostponedReloadIsRepeatedUnlessItsFileHasChanged(t *testing.T) {
	for _, edited := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var memory scarceMemory
			log, upgrades := slog.New(slog.DiscardHandler), upgrade.NewTracker("", nil)
			r := &reloader{
				life: newLifecycle(component.NewSet(log), upgrades), current: new(currentGeneration), upgrades: upgrades, log: log,
				metrics: newReloadMetrics(),
				files:   filecache.New(&memory), file: filepath.Join(t.TempDir(), "mqedge.yaml"),
			}
			defer r.life.close(func(*component.Set) {})
			r.current.Store(&generation{config: &configs.Config{}})
			r.read = func() (*configs.Config, configs.Problems) { return &configs.Config{}, nil }
			r.apply = func(*component.Set, *configs.Config, configs.Problems) error {
				return r.files.ReserveConfiguration(1 << 30)
			}

			_, err := r.reload(requested)
			<-time.After(time.Minute)
			if !errors.Is(err, watch.ErrPostponed) || r.failure() == nil {
				t.Fatalf("%v, %v", err, r.failure())
			}
			synctest.Wait()
			if edited {
				must.Succeed(t, os.WriteFile(r.file, nil, 0o600))
			}
			memory.Store(true)
			<-time.After(time.Minute)
			if failed := r.failure() != nil; failed != edited {
				t.Errorf("edited: %v, failed: %v", edited, failed)
			}
		})
	}
}

func TestOnlyNewUpstreamsNeedMemoryInAReload(t *testing.T) {
	upstreams := func(prefix string) string {
		var text []byte
		for i := range 100 {
			text = fmt.Appendf(text, "  %s%d: {endpoints: [{address: ECHO}], health: {active: {type: none}}}\n", prefix, i)
		}
		return string(text)
	}
	h := startEdge(t, "admin: {bind: ''}\nlisteners: {l: {bind: 127.0.0.1:0, protocol: tcp, upstream: old0}}\nupstreams:\n"+upstreams("old"), Options{})
	h.files = filecache.New(new(scarceMemory))
	h.reloader.files = h.files
	must.Succeed(t, h.Reload())
	if err := h.rewrite("old", "new"); !errors.Is(err, watch.ErrPostponed) {
		t.Error(err)
	}
	h.talk("l")
}
