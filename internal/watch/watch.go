// Package watch loads files again when they change, and retries when that fails. Certificates, lists and auto_reload use it.
//
// The package polls files instead of using inotify, because inotify watches inodes, and a path may lead to a different inode at any time.
// For example, Kubernetes updates a mounted Secret by renaming a symlink on the way to the file. inotify would need a watch for every
// directory of every link, renewed without a gap after each change. It also does not work for network file systems, or for single files
// that are mounted into a container. A stat takes about a microsecond and always works.
package watch

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// PollInterval is how often files are checked for changes.
	PollInterval = 500 * time.Millisecond

	// RetryInterval is how soon a failed load is repeated. Some causes end without a change to a file, such as a lack of file descriptors.
	RetryInterval = 3 * time.Second

	// A slow load that fails is retried after retryCostFactor times its duration, so that a large invalid file costs about 1 % of a CPU.
	retryCostFactor  = 100
	maxRetryInterval = time.Minute

	// maxChanging is how long Run waits for files to stop changing. Without a limit, a file that is appended to all the time would never be
	// loaded.
	maxChanging = 15 * time.Second
)

// ErrUnfinished is returned by a load that suspects that a file is still being written. The load is repeated at each poll, and is not
// reported.
var ErrUnfinished = errors.New("another process may still be writing the file")

// ErrPostponed is wrapped by the error of a load for which there is no memory at the moment. See [RetryDelay].
var ErrPostponed = errors.New("postponed for lack of memory")

// Options tell [Watcher.Run] what to do. Only Load is required.
type Options struct {
	// Load reads the files and puts their content in use. After an error, the previous content must stay in use.
	Load func() error
	// Report gets the error of a failed load, unless it repeats the previous report.
	Report func(error)
	// Tick is called after every poll.
	Tick func(now time.Time)

	// Settle delays Report until a retry has failed too. It is for files that are only valid together, like a certificate and its key.
	Settle bool
	// Atomic means that the files are only replaced by renaming. They are never half written, so they are loaded at the first poll.
	Atomic bool
	// Stable is how long the files must stay unchanged before they are loaded. With it, files that keep changing are never loaded.
	Stable time.Duration
	// Interval replaces PollInterval.
	Interval time.Duration
}

// Watcher remembers the state of files at the time they were loaded. It is not safe for concurrent use.
type Watcher struct {
	files      []string
	atLastLoad state // From just before the latest load, so that a change during the load is noticed. It is nil before the first load.
	failed     bool
}

// New returns a watcher of files that have not been loaded yet. Empty names are ignored.
func New(files ...string) *Watcher {
	return &Watcher{files: slices.DeleteFunc(slices.Clone(files), func(file string) bool { return file == "" })}
}

// Refresh calls load and returns its error, unless the files are unchanged since a successful load.
func (w *Watcher) Refresh(load func() error) error {
	current := stateOf(w.files)
	if !w.failed && current.equal(w.atLastLoad) {
		return nil
	}
	err := load()
	w.atLastLoad, w.failed = current, err != nil
	return err
}

// Forget makes [Watcher.Run] load the files again, as if they had changed. While Run runs, only [Options].Tick may call it.
func (w *Watcher) Forget() { w.atLastLoad = nil }

// Run polls the files until ctx ends. It loads them when they have changed, and retries after a failure. A changed file may be half
// written, so Run normally waits until two polls in a row find the same state.
func (w *Watcher) Run(ctx context.Context, o Options) {
	previous, lastCompleteAt, changedAt := w.atLastLoad, time.Now(), time.Now()
	var retryAt time.Time
	var lastReported string
	for beat.Sleep(ctx, beat.Until(cmp.Or(o.Interval, PollInterval))) {
		now, current := time.Now(), stateOf(w.files)
		sameAsLastPoll := current.equal(previous)
		if !sameAsLastPoll {
			changedAt = now
		}
		assumeComplete := o.Atomic || sameAsLastPoll || now.Sub(lastCompleteAt) >= maxChanging
		if assumeComplete && now.Sub(changedAt) >= o.Stable {
			lastCompleteAt = now
			retryDue := w.failed && !now.Before(retryAt)
			if changed := !current.equal(w.atLastLoad); changed || retryDue {
				err := w.Refresh(o.Load)
				retryAt = now.Add(RetryDelay(err, time.Since(now)))
				switch {
				case err == nil:
					lastReported = ""
				case errors.Is(err, ErrUnfinished), o.Settle && changed, o.Report == nil: // Nothing is reported.
				case err.Error() != lastReported:
					lastReported = err.Error()
					o.Report(err)
				}
			}
		}
		previous = current
		if o.Tick != nil {
			o.Tick(now)
		}
	}
}

// RetryDelay returns how long to wait before retrying a load that took the given time and failed with err. The delay is normally
// RetryInterval, but grows with the duration of a slow load. After [ErrPostponed], it grows only a tenth as fast.
func RetryDelay(err error, took time.Duration) time.Duration {
	if errors.Is(err, ErrUnfinished) {
		return 0
	}
	if errors.Is(err, ErrPostponed) {
		took /= 10
	}
	return min(max(RetryInterval, retryCostFactor*took), maxRetryInterval)
}

// state has an element for each watched file, which is nil if the file is missing.
type state []os.FileInfo

// stateOf follows symlinks.
func stateOf(files []string) state {
	s := make(state, len(files))
	for i, file := range files {
		if info, err := os.Stat(file); err == nil {
			s[i] = info
		}
	}
	return s
}

func (s state) equal(other state) bool { return other != nil && slices.EqualFunc(s, other, Unchanged) }

// Unchanged reports whether a and b have the same device, inode, size, modification time and mode. The mode counts because a chmod may
// repair a failed load. Nil stands for a missing file.
func Unchanged(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime()) && a.Mode() == b.Mode()
}
