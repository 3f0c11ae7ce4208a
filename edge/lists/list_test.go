package lists

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/listfile"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/watch"
)

// noticed is enough time for a change to be read.
const noticed = 2*watch.PollInterval + time.Millisecond

// rig is a running list of the names a, b and c.
type rig struct {
	*List[string]
	t          *testing.T
	file       string
	unreadable atomic.Bool

	mu  sync.Mutex
	log []byte
}

func parse(data []byte) *listfile.Content[string] { return configs.NameList().Parse("names", data) }

func startList(t *testing.T, text, inherited string) *rig {
	r := &rig{t: t, file: filepath.Join(t.TempDir(), "names")}
	r.write(text)
	o := Options[string]{Key: "key", File: r.file, Load: r.read, Log: slog.New(slog.NewTextHandler(r, nil))}
	if inherited != "" {
		o.Inherited = parse([]byte(inherited))
	}
	var err error
	r.List, err = Open(o)
	must.Succeed(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	go r.Run(ctx)
	return r
}

func (r *rig) read() (*listfile.Content[string], error) {
	if r.unreadable.Load() {
		return nil, errors.New("too many open files")
	}
	data, err := os.ReadFile(r.file)
	return parse(data), err
}

func (r *rig) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log = append(r.log, line...)
	return len(line), nil
}

func (r *rig) write(text string) { must.Succeed(r.t, os.WriteFile(r.file, []byte(text), 0o600)) }

// expectAfter waits, and checks which names match and that the log has got one line for each of the texts since the last call.
func (r *rig) expectAfter(d time.Duration, names string, logged ...string) {
	r.t.Helper()
	synctest.Sleep(d)
	for _, name := range []string{"a", "b", "c"} {
		if got := r.Match(name); got != strings.Contains(names, name) {
			r.t.Errorf("%s matches: %v", name, got)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if lines := slices.Collect(strings.Lines(string(r.log))); !slices.EqualFunc(lines, logged, strings.Contains) {
		r.t.Errorf("the log has %q, want %q", lines, logged)
	}
	r.log = nil
}

func TestOpenFailsWithoutTheFile(t *testing.T) {
	r := &rig{file: filepath.Join(t.TempDir(), "none")}
	if _, err := Open(Options[string]{File: r.file, Load: r.read}); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

func TestAChangedFileIsUsedAndABadOrMissingOneIsNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\n", "")
		r.write("b\nodd,\n")
		r.expectAfter(noticed, "b", "line 2", "changed list is in use")
		r.write("c\n\x01\n\x02\n\n")
		r.expectAfter(time.Minute, "b", "line 2", "line 3")
		must.Succeed(t, os.Remove(r.file))
		r.expectAfter(time.Minute, "b", "no such file")
		if err := r.Problem(); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the problem is %v", err)
		}
		r.write("b\nodd,\n")
		r.expectAfter(noticed, "b", "line 2", "changed list is in use")
		if err := r.Problem(); err != nil {
			t.Errorf("the problem remains: %v", err)
		}
	})
}

func TestAFileThatCouldNotBeReadIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\n", "")
		r.unreadable.Store(true)
		r.write("a\nb\n")
		r.expectAfter(time.Minute, "a", "too many open files")
		r.unreadable.Store(false)
		r.expectAfter(watch.RetryInterval, "ab", "changed list is in use")
	})
}

func TestAFileOfZeroBytesAppliesAfterTheHoldTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\n", "")
		r.write("")
		r.expectAfter(holdTime, "a", "is empty")
		r.write("a\nb\n")
		r.expectAfter(noticed, "ab", "changed list is in use")
		r.write("")
		r.expectAfter(holdTime, "ab", "is empty")
		r.expectAfter(noticed, "", "changed list is in use")
	})
}

func TestABlankFileIsTakenForAnUnfinishedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\n", "")
		r.write("\n")
		r.expectAfter(holdTime, "a", "blank")
		r.expectAfter(noticed, "", "changed list is in use")
	})
}

func TestAFileWithOnlyCommentsAppliesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\nb\nc\n", "")
		r.write("#none")
		r.expectAfter(noticed, "", "changed list is in use")
	})
}

func TestAFileThatIsCutWithinALineIsWaitedForWhileItGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\nb\nc\n", "")
		r.write("a")
		r.expectAfter(holdTime, "abc", "ends within a line")
		r.write("a\nb")
		r.expectAfter(holdTime, "abc")
		r.expectAfter(noticed, "ab", "changed list is in use")
	})
}

func TestARenamedFileNeedsNoFinalLineEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\nb\n", "")
		must.Succeed(t, os.WriteFile(r.file+".new", []byte("a"), 0o600))
		must.Succeed(t, os.Rename(r.file+".new", r.file))
		r.expectAfter(noticed, "a", "changed list is in use")
	})
}

func TestAReloadAppliesAChangeAtOnceButDoesNotEndAHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\n", "")
		r.write("b\nc\n")
		r.Reload("key")
		r.expectAfter(0, "bc")
		r.write("")
		r.Reload("moved")
		r.expectAfter(holdTime-time.Second, "bc", "key=moved")
		r.Reload("moved")
		r.expectAfter(time.Second+noticed, "", "changed list is in use")
	})
}

func TestAnInheritedListIsOnlyUsedWhileTheFileIsRewritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		startList(t, "b\n", "a\n").expectAfter(0, "b")
		r := startList(t, "", "a\n")
		r.expectAfter(holdTime-time.Second, "a", "is empty")
		r.expectAfter(time.Second+noticed, "", "changed list is in use")
	})
}

func TestALargeInheritedListNeedsACompleteFile(t *testing.T) {
	r := &rig{t: t, file: filepath.Join(t.TempDir(), "names")}
	o := Options[string]{File: r.file, Load: r.read, Inherited: &listfile.Content[string]{Shape: parse([]byte("a\nb\n")).Shape}, Log: slog.New(slog.DiscardHandler)}
	for text, complete := range map[string]bool{"a\nb\n": true, "a\n": true, "a": false, "": false} {
		r.write(text)
		l, err := Open(o)
		if complete && (err != nil || !l.Match("a")) || !complete && !errors.Is(err, watch.ErrUnfinished) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
