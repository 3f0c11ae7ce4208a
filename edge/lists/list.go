package lists

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/configs/listfile"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/watch"
	"github.com/mqedge/mqedge/proxy/route"
)

// Options describe a list.
type Options[T any] struct {
	Key  string // The configuration key, for the log.
	File string
	Load func() (*listfile.Content[T], error) // It returns the content of the file, or why the file cannot be read.
	// Inherited is the list of the previous process in an upgrade, or nil. It is the fallback if the file is being rewritten just then.
	// A large list is inherited without its Values, so it is no fallback, and Open fails if the file looks incomplete.
	Inherited *listfile.Content[T]
	Log       *slog.Logger
}

// List is a [route.Condition] that matches the values in a file, such as the addresses in a deny_file. While the file is invalid, missing
// or being rewritten, the previous values stay in use.
//
// A file looks incomplete if, for example, it has become empty or a process has it open for writing. It is then held back for holdTime,
// and longer while it grows. After that it is accepted as it is, if it is valid.
type List[T any] struct {
	options Options[T]
	watcher *watch.Watcher // Only used by Open and Run.
	values  atomic.Pointer[route.Condition[T]]
	loading sync.Mutex // It is taken before mu, which is not held while a large file is parsed.

	mu              sync.Mutex
	key             string
	inUse           version[T]
	hold            hold  // The waiting period for a file that looks incomplete.
	mustLogRecovery bool  // A warning or error was logged, so Run logs a successful load even if the content is unchanged.
	failure         error // Why the file is not in use; nil if it is, or if it may only be unfinished.
}

// Open reads the file. Warnings are not logged, because the check of the configuration has reported them.
func Open[T any](o Options[T]) (*List[T], error) {
	l := &List[T]{watcher: watch.New(o.File), key: o.Key}
	if o.Inherited != nil {
		l.use(version[T]{Content: o.Inherited})
	}
	o.Inherited = nil
	l.options = o
	err := l.watcher.Refresh(func() error { return l.load(false) })
	switch {
	case err != nil && !errors.Is(err, watch.ErrUnfinished):
		return nil, err
	case l.inUse.Values == nil: // err is ErrUnfinished, and there are no inherited values to fall back on.
		return nil, fmt.Errorf("%w: upgrade again when %s is complete", err, o.File)
	}
	return l, nil
}

// Match implements [route.Condition].
func (l *List[T]) Match(value T) bool { return (*l.values.Load()).Match(value) }

// InUse returns the content that is in use.
func (l *List[T]) InUse() *listfile.Content[T] {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inUse.Content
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
	_ = l.load(false) // Run notices the same change, retries the load, and reports any error.
}

// Run reads the file again when it changes, until ctx ends.
func (l *List[T]) Run(ctx context.Context) {
	l.watcher.Run(ctx, watch.Options{Load: func() error { return l.load(true) }, Report: l.report})
}

// load puts the content of the file in use, and logs a change if logChange is set.
func (l *List[T]) load(logChange bool) error {
	l.loading.Lock()
	defer l.loading.Unlock()
	o := &l.options
	content, err := o.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.hold = hold{} // If the file reappears, it gets a new waiting period.
		return err
	}
	info, _ := os.Stat(o.File) // nil if the file has just been removed
	next := version[T]{content, info}
	unchanged := l.inUse.Content != nil && content.Mistakes == nil && content.Version == l.inUse.Version
	if unchanged && !l.mustLogRecovery {
		l.use(next)
		return nil
	}
	if sign := signOfIncompleteness(o.File, l.inUse, next); sign != "" {
		if holdBegins := l.hold.until.IsZero(); holdBegins {
			l.mustLogRecovery = true
			o.Log.Warn("list file may be incomplete; the previous list stays in use for now", "key", l.key, "file", o.File, "reason", sign, "for", holdTime.String())
		}
		if l.hold.continues(time.Now(), content.Size) {
			return watch.ErrUnfinished
		}
	} else {
		l.hold = hold{}
	}
	if content.Mistakes != nil {
		return content.Mistakes
	}
	l.use(next)
	if logChange {
		for _, warning := range content.Warnings {
			o.Log.Warn("a line in a list file may not match what was intended", "key", l.key, "problem", warning)
		}
		o.Log.Info("changed list is in use", "key", l.key, "file", o.File)
	}
	return nil
}

func (l *List[T]) use(v version[T]) {
	l.inUse, l.hold, l.mustLogRecovery, l.failure = v, hold{}, false, nil
	l.values.Store(&v.Values)
}

func (l *List[T]) report(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mustLogRecovery, l.failure = true, err
	for mistake := range strings.SplitSeq(err.Error(), "\n") {
		l.options.Log.Error("changed list cannot be used; the previous list stays in use", "key", l.key, "error", mistake)
	}
}
