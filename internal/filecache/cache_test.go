package filecache

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/watch"
)

// rig is a cache with one file, each byte of which needs more than a small change.
type rig struct {
	*Cache
	t       *testing.T
	file    string
	depends string
	parsed  int
	during  func() // It is called while the file is parsed.

	full bool
	kept int64
}

const perByte = 2 * smallChange

func newRig(t *testing.T, text string) *rig {
	r := &rig{t: t, file: filepath.Join(t.TempDir(), "file"), during: func() {}}
	r.Cache = New(r)
	r.write(text)
	return r
}

func (r *rig) Reserve(int64) error {
	if r.full {
		return errors.New("full")
	}
	return nil
}

func (r *rig) KeepFree(configuration, file int64) { r.kept = configuration + file }

func (r *rig) write(text string) { must.Succeed(r.t, os.WriteFile(r.file, []byte(text), 0o600)) }

func (r *rig) load() (string, error) {
	return Load(r.Cache, Key{File: r.file}, Parser[string]{Open: os.Open, Depends: r.depends, Parse: func(s *Source) (string, error) {
		if err := s.Reserve(s.Size * perByte); err != nil {
			return "", err
		}
		r.parsed++
		r.during()
		text, err := io.ReadAll(io.NewSectionReader(s, 0, s.Size))
		return string(text), err
	}})
}

func (r *rig) expect(text string, parsed int) {
	r.t.Helper()
	if got, err := r.load(); got != text || err != nil || r.parsed != parsed {
		r.t.Errorf("got %q and %v after parsing %d times, want %q after %d", got, err, r.parsed, text, parsed)
	}
}

func TestTheSameContentIsParsedOnce(t *testing.T) {
	r := newRig(t, "a")
	for range 2 {
		r.Reload(func() bool { r.expect("a", 1); r.expect("a", 1); return true })
	}
	must.Succeed(t, os.Remove(r.file))
	r.write("a")
	r.full = true
	r.expect("a", 1)
	r.full, r.depends = false, "other CAs"
	r.expect("a", 2)
}

func TestAChangeWithTheSameSizeAndTimeIsNoticed(t *testing.T) {
	r := newRig(t, "a")
	r.Reload(func() bool { r.expect("a", 1); return true })
	info, err := os.Stat(r.file)
	must.Succeed(t, err)
	r.write("b")
	must.Succeed(t, os.Chtimes(r.file, info.ModTime(), info.ModTime()))
	r.Reload(func() bool { r.expect("b", 2); return true })
}

func TestAChangeThatDoesNotFitIsPostponedAndClientsMakeWayForIt(t *testing.T) {
	r := newRig(t, "a")
	r.expect("a", 1)
	r.full = true
	r.write("abc")
	if got, err := r.load(); got != "a" || !errors.Is(err, watch.ErrPostponed) || r.kept != 3*perByte {
		t.Errorf("got %q and %v, and %d bytes are kept free", got, err, r.kept)
	}
	r.write("a")
	if r.expect("a", 1); r.kept != perByte {
		t.Errorf("%d bytes are kept free after the change was undone", r.kept)
	}
	r.full = false
	r.write("abc")
	r.expect("abc", 2)
}

func TestAPostponedReloadKeepsMemoryFreeForItsNewFiles(t *testing.T) {
	r := newRig(t, "ab")
	r.full = true
	postponed := r.Reload(func() bool { _, err := r.load(); return err == nil })
	if !postponed || r.kept != 2*perByte {
		t.Errorf("postponed: %v, kept free: %d", postponed, r.kept)
	}
}

func TestASmallConfigurationIsNeverPostponed(t *testing.T) {
	r := newRig(t, "")
	r.full = true
	must.Succeed(t, r.ReserveConfiguration(smallChange))
	if err := r.ReserveConfiguration(smallChange + 1); !errors.Is(err, watch.ErrPostponed) {
		t.Error(err)
	}
}

func TestOnlyTheFilesOfTheConfigurationInForceAreKept(t *testing.T) {
	r := newRig(t, "a")
	r.Reload(func() bool { r.expect("a", 1); return false })
	r.Reload(func() bool { r.expect("a", 2); return true })
	r.Reload(func() bool { return false })
	r.expect("a", 2)
	if r.Reload(func() bool { return true }); r.kept != 0 || len(r.entries) != 0 {
		t.Errorf("%d bytes are kept free for %d files", r.kept, len(r.entries))
	}
}

func TestAFileThatIsRewrittenWhileItIsParsedIsNotUsed(t *testing.T) {
	r := newRig(t, "a")
	r.during = func() { r.write("b") }
	if got, err := r.load(); err == nil {
		t.Errorf("got %q", got)
	}
	r.during = func() {}
	r.write("a")
	r.expect("a", 2)
}
