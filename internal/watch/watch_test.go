package watch

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// watched is a file with a running watcher.
type watched struct {
	t    *testing.T
	file string

	mu      sync.Mutex
	fail    error // of each load
	loads   int
	content string
	reports []string
}

func startWatching(t *testing.T, o Options) *watched {
	w := &watched{t: t, file: filepath.Join(t.TempDir(), "file")}
	w.write("first")
	o.Load = func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.loads++
		data, err := os.ReadFile(w.file)
		if err = errors.Join(err, w.fail); err == nil {
			w.content = string(data)
		}
		return err
	}
	o.Report = func(err error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.reports = append(w.reports, err.Error())
	}
	watcher := New(w.file, "")
	if err := watcher.Refresh(o.Load); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	go watcher.Run(ctx, o)
	<-time.After(PollInterval / 2) // Changes are made between two polls.
	return w
}

func (w *watched) write(content string) {
	if err := os.WriteFile(w.file, []byte(content), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *watched) failWith(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fail = err
}

func (w *watched) expectAfter(d time.Duration, content string, reports ...string) (loads int) {
	w.t.Helper()
	<-time.After(d)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.content != content || !slices.Equal(w.reports, reports) {
		w.t.Fatalf("content %q and reports %q, want %q and %q", w.content, w.reports, content, reports)
	}
	return w.loads
}

func TestAChangedFileIsLoadedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatching(t, Options{})
		w.write("second")
		w.expectAfter(2*PollInterval, "second")
		if loads := w.expectAfter(time.Minute, "second"); loads != 2 {
			t.Errorf("%d loads, want 2", loads)
		}
	})
}

func TestAnAtomicallyReplacedFileIsLoadedAtTheNextPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatching(t, Options{Atomic: true})
		w.write("second")
		w.expectAfter(PollInterval, "second")
	})
}

func TestAFileThatKeepsChangingIsWaitedForButNotForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatching(t, Options{})
		polls := int(maxChanging / PollInterval)
		for i := 1; i < polls; i++ {
			w.write(strings.Repeat("x", i))
			w.expectAfter(PollInterval, "first")
		}
		w.write("last")
		w.expectAfter(PollInterval, "last")
	})
}

func TestAFailedLoadIsRetriedAndReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatching(t, Options{})
		w.failWith(errors.New("too many open files"))
		w.write("second")
		w.expectAfter(2*PollInterval, "first", "too many open files")
		w.expectAfter(time.Minute, "first", "too many open files")
		w.failWith(nil)
		w.expectAfter(RetryInterval, "second", "too many open files")
	})
}

func TestSettleReportsOnlyFailuresThatLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatching(t, Options{Settle: true})
		w.failWith(errors.New("the key does not match"))
		w.write("second")
		w.expectAfter(RetryInterval, "first")
		w.expectAfter(2*PollInterval, "first", "the key does not match")
	})
}

func TestAnUnfinishedFileIsRetriedAtEachPollWithoutAReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatching(t, Options{})
		w.failWith(ErrUnfinished)
		w.write("second")
		w.expectAfter(2*PollInterval, "first")
		w.failWith(nil)
		w.expectAfter(PollInterval, "second")
	})
}

func TestSlowLoadsAreRetriedLessOften(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{time.Millisecond: RetryInterval, 100 * time.Millisecond: 10 * time.Second, time.Hour: time.Minute} {
		if got := RetryDelay(os.ErrInvalid, took); got != want {
			t.Errorf("a load of %v is retried after %v, want %v", took, got, want)
		}
	}
}

func TestStableFilesAreLoadedOnlyAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stable = 2 * time.Second
		w := startWatching(t, Options{Stable: stable})
		content := "first"
		for range 2 * maxChanging / stable {
			content += "+"
			w.write(content)
			w.expectAfter(stable, "first")
		}
		w.expectAfter(PollInterval, content)
	})
}
