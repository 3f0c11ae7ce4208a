package statefile

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
)

// process is a store with its state file. It needs a synctest bubble.
type process struct {
	*File
	t        *testing.T
	released chan struct{}
	log      bytes.Buffer
}

func newProcess(t *testing.T, path string) *process {
	p := &process{t: t, released: make(chan struct{})}
	p.File = New(Options{Path: path, Store: records.New("edge~1"), Released: p.released, Log: slog.New(slog.NewTextHandler(&p.log, nil))})
	return p
}

// start loads the file and runs until the returned function is called.
func (p *process) start() (stop func()) {
	p.Load()
	ctx, cancel := context.WithCancel(p.t.Context())
	go p.Run(ctx)
	synctest.Wait()
	return func() { cancel(); synctest.Wait() }
}

func startProcess(t *testing.T, path string) (p *process, stop func()) {
	p = newProcess(t, path)
	close(p.released)
	return p, p.start()
}

func (p *process) store(r records.Record, ttl time.Duration) {
	p.t.Helper()
	r.Kind, r.Until = "drain", time.Now().Add(ttl)
	_, err := p.o.Store.Write(r, time.Now())
	must.Succeed(p.t, err)
}

// wantSaved checks which keys a restart would find.
func wantSaved(t *testing.T, path string, want ...string) {
	t.Helper()
	synctest.Wait()
	next := newProcess(t, path)
	next.Load()
	var got []string
	for _, r := range next.o.Store.List("drain", time.Now()) {
		got = append(got, r.Key)
	}
	if !slices.Equal(got, want) || next.log.Len() > 0 {
		t.Errorf("the file has %q, want %q; log: %s", got, want, &next.log)
	}
}

func TestSaveWritesEverythingExceptSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "state")
		p, stop := startProcess(t, path)
		defer stop()
		p.store(records.Record{Key: "local", Local: true}, time.Second)
		p.store(records.Record{Key: "secret", Secret: true}, time.Hour)
		must.Succeed(t, p.Save())
		wantSaved(t, path, "local")
	})
}

func TestSaveWithoutAFileSaysSo(t *testing.T) {
	if err := (*File)(nil).Save(); !errors.Is(err, ErrNoFile) {
		t.Errorf("Save returned %v", err)
	}
}

func TestShortLivedRecordsAreWrittenOnlyWithOthersOrAtTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "state")
		p, stop := startProcess(t, path)
		p.store(records.Record{Key: "a"}, 30*time.Second)
		time.Sleep(2 * writeInterval)
		wantSaved(t, path)
		p.store(records.Record{Key: "b"}, time.Hour)
		wantSaved(t, path, "a", "b")
		p.store(records.Record{Key: "c"}, 30*time.Second)
		stop()
		wantSaved(t, path, "a", "b", "c")
	})
}

func TestOnlyOneProcessWritesDuringAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "state")
		previous, stopPrevious := startProcess(t, path)
		next := newProcess(t, path)
		defer next.start()()
		previous.store(records.Record{Key: "previous"}, time.Hour)
		next.store(records.Record{Key: "next"}, time.Hour)
		if err := next.Save(); !errors.Is(err, errNotOwner) {
			t.Errorf("Save before the release returned %v", err)
		}
		wantSaved(t, path, "previous")

		stopPrevious()
		close(next.released)
		previous.store(records.Record{Key: "late"}, time.Hour)
		if err := previous.Save(); !errors.Is(err, errNotOwner) {
			t.Errorf("Save after the release returned %v", err)
		}
		wantSaved(t, path, "next")
	})
}

func TestACorruptFileIsReportedAndKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, corrupt := filepath.Join(t.TempDir(), "state"), `{"format":1,"records":[{"ki`
		must.Succeed(t, os.WriteFile(path, []byte(corrupt), 0o600))
		p, stop := startProcess(t, path)
		stop()
		if kept, err := os.ReadFile(path + unusableSuffix); string(kept) != corrupt {
			t.Errorf("kept %q, %v", kept, err)
		}
		if log := p.log.String(); !strings.Contains(log, "cannot be restored") || !strings.Contains(log, path) {
			t.Errorf("log: %s", log)
		}
		wantSaved(t, path)
		if found := problem.In(p.Problem()); len(found) != 1 || !strings.Contains(found[0].Remedy, "remove "+path+unusableSuffix) {
			t.Errorf("the problems are %#v, want one whose remedy is to remove the kept file", found)
		}
		must.Succeed(t, os.Remove(path+unusableSuffix))
		must.Succeed(t, p.Problem())
	})
}

func TestAFailedWriteIsReportedOnceAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "missing", "state")
		p, stop := startProcess(t, path)
		defer stop()
		p.store(records.Record{Key: "a"}, time.Hour)
		if err := p.Save(); err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "set state_file") {
			t.Errorf("Save returned %v", err)
		}
		synctest.Sleep(time.Minute)
		must.Succeed(t, os.Mkdir(filepath.Dir(path), 0o700))
		time.Sleep(writeInterval)
		wantSaved(t, path, "a")
		if log := p.log.String(); strings.Count(log, "cannot be written") != 1 || !strings.Contains(log, "can be written again") {
			t.Errorf("log: %s", log)
		}
	})
}

// stall makes the jobs of r wait until resume is called.
func stall(r *diskjob.Runner) (resume func()) {
	responds := make(chan struct{})
	go r.Do(func() error { <-responds; return nil })
	synctest.Wait()
	return func() { close(responds); synctest.Wait() }
}

func TestAStalledWriteIsReportedLikeAFailedOneAfterTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "state")
		p, stop := startProcess(t, path)
		defer stop()
		resume := stall(p.writes)
		p.store(records.Record{Key: "a"}, time.Hour)
		synctest.Sleep(9 * time.Second)
		must.Succeed(t, p.Problem())
		if err := p.Save(); !errors.Is(err, diskjob.ErrStalled) {
			t.Errorf("Save returned %v", err)
		}
		synctest.Wait()
		if found := problem.In(p.Problem()); len(found) != 1 || found[0].Kind != problem.StateNotSaved {
			t.Errorf("the problems are %v, want %s", found, problem.StateNotSaved)
		}
		synctest.Sleep(time.Minute)
		resume()
		wantSaved(t, path, "a")
		synctest.Sleep(writeInterval)
		must.Succeed(t, p.Problem())
		if log := p.log.String(); strings.Count(log, "cannot be written") != 1 || !strings.Contains(log, "can be written again") {
			t.Errorf("log: %s", log)
		}
	})
}

func TestAStalledWriteNeitherHoldsUpAnUpgradeNorOverwritesTheNextProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "state")
		previous, stopPrevious := startProcess(t, path)
		resume := stall(previous.writes)
		previous.store(records.Record{Key: "previous"}, time.Hour)
		stopPrevious()
		synctest.Sleep(diskjob.SaveTimeout)
		if err := previous.Save(); !errors.Is(err, errNotOwner) {
			t.Errorf("Save after the release returned %v", err)
		}
		next, stopNext := startProcess(t, path)
		next.store(records.Record{Key: "next"}, time.Hour)
		stopNext()
		resume()
		wantSaved(t, path, "next")
	})
}

func TestProblemKeepsReportingACorruptFileWhileTheDiskStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "state")
		must.Succeed(t, os.WriteFile(path, []byte("corrupt"), 0o600))
		p, stop := startProcess(t, path)
		defer stop()
		defer stall(p.lookups)()
		if found := problem.In(p.Problem()); len(found) != 1 || found[0].Kind != problem.FileUnusable {
			t.Errorf("the problems are %v, want %s", found, problem.FileUnusable)
		}
	})
}
