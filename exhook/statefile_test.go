package exhook

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAStalledStateFileIsAProblemUntilItIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, file := newStateWriter(&eventLog{logger: slog.New(slog.DiscardHandler)}), filepath.Join(t.TempDir(), "exhook.json")
		reported := func() error { return w.problem.Err(problem.StateNotSaved, "upstream hooks", "not saved") }
		go w.run(t.Context().Done())
		responds := make(chan struct{})
		go w.disk.Do(func() error { <-responds; return nil })
		synctest.Wait()
		w.save(file, hook.State{})
		synctest.Sleep(diskjob.SaveTimeout)
		if err := reported(); !errors.Is(err, diskjob.ErrStalled) {
			t.Errorf("the problem is %v, want a stall", err)
		}
		close(responds)
		synctest.Sleep(time.Second)
		must.Succeed(t, reported())
		must.Value(os.Stat(file))(t)
	})
}
