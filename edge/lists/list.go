package lists

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/watch"
	"github.com/mqedge/mqedge/proxy/route"
)

// Content is the meaning of a list file.
type Content[T any] struct {
	Values   route.Condition[T]
	Empty    bool     // The file has no values.
	Warnings []string // Each names a line and a remedy.
}

// Options describe a list.
type Options[T any] struct {
	Key   string // The configuration key, for the log.
	File  string
	Read  func(file string) ([]byte, error)
	Parse func(data []byte) (Content[T], error) // The error has a line for each mistake.
	// Inherited is the data that the previous process uses, or nil. It stays in use if the file is being rewritten during the upgrade.
	Inherited []byte
	Log       *slog.Logger
}

// List is a condition with the values of a file. While the file is invalid, missing or being rewritten, the previous values stay in use.
type List[T any] struct {
	options Options[T]
	watcher *watch.Watcher // Only used by Open and Run.
	values  atomic.Pointer[route.Condition[T]]

	mu      sync.Mutex
	key     string
	inUse   version
	hold    hold
	stale   bool  // The log has said that the file is not in use.
	failure error // Why the file is not in use; nil if it is, or if it may only be unfinished.
}

// Open reads the file. Warnings are not logged, because the check of the configuration has reported them.
func Open[T any](o Options[T]) (*List[T], error) {
	l := &List[T]{watcher: watch.New(o.File), key: o.Key}
	if len(o.Inherited) > 0 {
		if content, err := o.Parse(o.Inherited); err == nil {
			l.use(version{data: o.Inherited, empty: content.Empty}, content)
		}
	}
	o.Inherited = nil
	l.options = o
	if err := l.watcher.Refresh(func() error { return l.load(false) }); err != nil && !errors.Is(err, watch.ErrUnfinished) {
		return nil, err
	}
	return l, nil
}

// Match implements [route.Condition].
func (l *List[T]) Match(value T) bool { return (*l.values.Load()).Match(value) }

// Data returns the file and the data that is in use, which must not be modified.
func (l *List[T]) Data() (file string, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.options.File, l.inUse.data
}

// Problem returns why the file is not in use, or nil.
func (l *List[T]) Problem() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failure == nil {
		return nil
	}
	return problem.Caused(problem.FileUnusable, "edge "+l.key, l.key+": the list file cannot be used, so the previous list stays in use", l.failure)
}

// Reload reads the file at once, for a new configuration that names it with this key.
func (l *List[T]) Reload(key string) {
	l.mu.Lock()
	l.key = key
	l.mu.Unlock()
	_ = l.load(false) // Run sees the same change, and repeats and reports a failure.
}

// Run reads the file again when it changes, until ctx ends.
func (l *List[T]) Run(ctx context.Context) {
	l.watcher.Run(ctx, watch.Options{Load: func() error { return l.load(true) }, Report: l.report})
}

// load puts the content of the file in use, and logs a change if announce is set.
func (l *List[T]) load(announce bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := &l.options
	data, err := o.Read(o.File)
	if err != nil {
		l.hold = hold{} // A file that comes back is written anew.
		return err
	}
	info, _ := os.Stat(o.File) // nil if the file has just been removed
	if l.values.Load() != nil && !l.stale && bytes.Equal(data, l.inUse.data) {
		l.inUse.info = info
		return nil
	}
	content, err := o.Parse(data)
	next := version{data: data, info: info, empty: err == nil && content.Empty}
	if sign := unfinished(o.File, l.inUse, next); sign != "" {
		if l.hold.until.IsZero() {
			l.stale = true
			o.Log.Warn("list file may be incomplete; the previous list stays in use for now", "key", l.key, "file", o.File, "reason", sign, "for", holdTime.String())
		}
		if l.hold.continues(time.Now(), len(data)) {
			return watch.ErrUnfinished
		}
	} else {
		l.hold = hold{}
	}
	if err != nil {
		return err
	}
	l.use(next, content)
	if announce {
		for _, warning := range content.Warnings {
			o.Log.Warn("a line in a list file may not match what was intended", "key", l.key, "problem", warning)
		}
		o.Log.Info("changed list is in use", "key", l.key, "file", o.File)
	}
	return nil
}

func (l *List[T]) use(v version, content Content[T]) {
	l.inUse, l.hold, l.stale, l.failure = v, hold{}, false, nil
	l.values.Store(&content.Values)
}

func (l *List[T]) report(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stale, l.failure = true, err
	for mistake := range strings.SplitSeq(err.Error(), "\n") {
		l.options.Log.Error("changed list cannot be used; the previous list stays in use", "key", l.key, "error", mistake)
	}
}
