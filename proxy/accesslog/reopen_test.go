package accesslog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/test/must"
)

// stallOpening keeps l from opening a file until resume is called. It needs a synctest bubble.
func stallOpening(l *Log) (resume func()) {
	responds := make(chan struct{})
	go l.opener.Do(func() error { <-responds; return nil })
	synctest.Wait()
	return func() { close(responds); synctest.Wait() }
}

func TestReopenOnAStalledDiskReturnsAndTakesEffectAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "access.log")
		l := open(t, path, Options{})
		stop := run(t, l)
		resume := stallOpening(l)
		must.Succeed(t, os.Rename(path, path+".1"))
		if err := l.Reopen(); !errors.Is(err, diskjob.ErrStalled) || !errors.Is(l.Problem(), diskjob.ErrStalled) {
			t.Errorf("Reopen = %v, Problem = %v; want a stall from both", err, l.Problem())
		}
		l.Log(&Record{Status: 1})
		resume()
		l.Log(&Record{Status: 2})
		must.Succeed(t, l.Problem())
		stop()
		if old, next := content(t, path+".1"), content(t, path); old != "line 1 - end\n" || next != "line 2 - end\n" {
			t.Errorf("the old file has %q and the new file %q, want one line each", old, next)
		}
	})
}

// stalledFile is a file on a network disk whose server does not respond until the channel is closed.
type stalledFile chan struct{}

func (f stalledFile) Write(b []byte) (int, error) { <-f; return len(b), nil }
func (f stalledFile) Close() error                { <-f; return nil }

func TestRunEndsAlthoughTheDiskStallsWritesAndCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := make(stalledFile)
		defer close(f)
		l := openOn(t, f, Options{})
		stop := run(t, l)
		l.Log(&Record{})
		began := time.Now()
		stop()
		if took := time.Since(began); took > 2*l.flushTimeout {
			t.Errorf("Run ended after %v, want at most %v", took, 2*l.flushTimeout)
		}
	})
}
