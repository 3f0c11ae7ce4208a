// Package statefile saves a [records.Store] in the state file, so that commands such as `mqedge drain` stay in force after a restart.
// The file holds a snapshot of all records except secrets.
package statefile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/atomicfile"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/records"
)

const (
	writeInterval = 2 * time.Second // the minimum time between two writes in the background
	// shortLived is the lifetime below which a changed record does not cause a write in the background. Health reports change all the time.
	shortLived = time.Minute
	// anyLifetime makes [File.write] save short-lived changes too.
	anyLifetime = 0
	// clockInterval is the time between two checks whether the clock has been set, which changes the times in the file.
	clockInterval = time.Minute
	// releaseTimeout is how long Save waits for the previous process to stop writing.
	releaseTimeout = 10 * time.Second
	// lookupTimeout is how long a stalled disk may delay Problem, and with it the status.
	lookupTimeout = time.Second
	maxSize       = 64 << 20
	// unusableSuffix is added to the name of a file that could not be read, so that it is not overwritten.
	unusableSuffix = ".unusable"
)

var (
	// ErrNoFile means that there is no state file, so a restart forgets the records.
	ErrNoFile = errors.New("there is no state file")

	errNotOwner = errors.New("another process owns the file during an upgrade or a shutdown; repeat the command")
)

// Options are the settings of a File. All are required.
type Options struct {
	Path  string
	Store *records.Store
	// Released is closed when no previous process writes the file.
	Released <-chan struct{}
	Log      *slog.Logger
}

// File is the state file. It is safe for concurrent use.
type File struct {
	o                    Options
	writeErr, restoreErr problem.Latest

	// owned ends with Run. A stalled write must not replace the file afterwards, because the next process may have written it.
	owned  context.Context
	disown context.CancelFunc

	writes   *diskjob.Runner // It runs replace.
	lookups  *diskjob.Runner // It looks for the file with unusableSuffix.
	saved    atomic.Pointer[version]
	unusable bool // The file could not be read, and has not been moved aside yet. After Load, only replace uses it.
}

// version says which records the file holds.
type version struct {
	complete bool // The latest write has succeeded, so the file holds the store's records as of revision.
	revision uint64
	at       time.Time
}

// New returns a file that has been neither read nor written.
func New(o Options) *File {
	f := &File{o: o, writes: diskjob.NewRunner(diskjob.SaveTimeout), lookups: diskjob.NewRunner(lookupTimeout)}
	f.owned, f.disown = context.WithCancel(context.Background())
	f.saved.Store(&version{})
	return f
}

// Load merges the file into the store. A missing file is normal. Any other problem is logged, and the file is renamed before the first
// write: an edge that serves without its drains is better than one that does not start. Call Load before Run and Save.
func (f *File) Load() {
	data, err := read(f.o.Path)
	if err == nil {
		err = f.o.Store.Restore(data, time.Now())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.unusable = true
		f.restoreErr.Set(err)
		f.o.Log.Error("state file cannot be restored; check `mqedge status` and repeat the commands that are missing",
			"file", f.o.Path, "kept_as", f.o.Path+unusableSuffix, "error", err)
	}
	if behind := f.o.Store.Behind(time.Now()); behind > 0 {
		f.o.Log.Warn("the clock is behind the state file; its commands stay in force; check the time of this host",
			"file", f.o.Path, "behind", behind.Round(time.Minute).String())
	}
}

func read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Size() > maxSize {
		return nil, fmt.Errorf("its %d bytes exceed the maximum of %d", info.Size(), maxSize)
	}
	return os.ReadFile(path)
}

// Save returns when the file holds all changes that were made before the call. It fails if the disk stalls for
// [diskjob.SaveTimeout]. After an error Run keeps trying. A nil File returns [ErrNoFile].
func (f *File) Save() error {
	if f == nil {
		return ErrNoFile
	}
	err := errNotOwner
	select {
	case <-f.o.Released:
		err = f.write(anyLifetime)
	case <-time.After(releaseTimeout):
	}
	if err != nil {
		return fmt.Errorf("cannot write the state file %s: %w", f.o.Path, err)
	}
	return nil
}

// Run writes the file at once, after changes, and a last time when ctx ends. After that the file may belong to another process, and Save
// fails.
func (f *File) Run(ctx context.Context) {
	defer f.stop()
	changed, unsubscribe := f.o.Store.Subscribe()
	defer unsubscribe()
	select {
	case <-f.o.Released:
	case <-ctx.Done():
		return
	}
	var failure error
	for ctx.Err() == nil {
		failure = f.report(f.write(shortLived), failure)
		beat.Sleep(ctx, writeInterval)
		if failure == nil {
			select {
			case <-changed:
			case <-time.After(clockInterval):
			case <-ctx.Done():
			}
		}
	}
}

// Problem returns why the file cannot be written or could not be restored, or nil. A failed restore is reported until the operator removes
// the file with unusableSuffix.
func (f *File) Problem() error {
	notSaved := "the state file " + f.o.Path + " cannot be written, so a restart will forget commands such as drain"
	if err := f.writeErr.Err(problem.StateNotSaved, "edge state_file", notSaved); err != nil {
		return err
	}
	kept := f.o.Path + unusableSuffix
	const effect = "the state file could not be restored, so commands such as drain may be missing"
	unusable, found := errors.AsType[problem.Problem](f.restoreErr.Err(problem.FileUnusable, "edge state_file", effect))
	if !found {
		return nil
	}
	err := f.lookups.Do(func() error {
		_, err := os.Lstat(kept)
		return err
	})
	if removed := err != nil && !errors.Is(err, diskjob.ErrStalled); removed {
		return nil
	}
	return unusable.WithRemedy("repeat the commands that are missing, and then remove " + kept)
}

// stop writes what is still missing, unless the previous process never released the file.
func (f *File) stop() {
	select {
	case <-f.o.Released:
		f.report(f.write(anyLifetime), nil)
	default:
	}
	f.disown()
}

// report logs the result of a write if it differs from the previous one, and returns it.
func (f *File) report(err, previous error) error {
	switch {
	case err != nil && (previous == nil || err.Error() != previous.Error()):
		f.o.Log.Error("state file cannot be written; a restart will forget commands such as drain", "file", f.o.Path, "error", err)
	case err == nil && previous != nil:
		f.o.Log.Info("state file can be written again", "file", f.o.Path)
	}
	return f.writeErr.Set(err)
}

// write replaces the file if it is outdated. A write that stalls counts as failed, but goes on in the background.
func (f *File) write(minLifetime time.Duration) error {
	if f.owned.Err() != nil {
		return errNotOwner
	}
	if _, outdated := f.outdated(minLifetime, time.Now()); !outdated {
		return nil
	}
	err := f.writes.Do(f.replace)
	if errors.Is(err, diskjob.ErrStalled) {
		return fmt.Errorf("%w; check that disk, or set state_file", err)
	}
	return err
}

// outdated reports whether a record has changed or the system clock has been set since the last write. Changes of secrets, which are never
// saved, and of records that will be forgotten within minLifetime do not count. It also returns the store's revision.
func (f *File) outdated(minLifetime time.Duration, now time.Time) (revision uint64, outdated bool) {
	saved := f.saved.Load()
	changed, revision := f.o.Store.Since(saved.revision, now)
	matters := func(r records.Record) bool { return !r.Secret && r.Remembered.Sub(now) > minLifetime }
	clockWasSet := records.ClockStep(saved.at, now) != 0
	return revision, !saved.complete || clockWasSet || slices.ContainsFunc(changed, matters)
}

// replace is the job of f.writes. It does nothing if the previous job has already saved the change.
func (f *File) replace() error {
	now := time.Now()
	revision, outdated := f.outdated(anyLifetime, now)
	if !outdated {
		return nil
	}
	if f.owned.Err() != nil {
		return errNotOwner
	}
	f.saved.Store(&version{})
	if f.unusable {
		if err := os.Rename(f.o.Path, f.o.Path+unusableSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return withRemedy(err)
		}
		f.unusable = false
	}
	const withSecrets = false
	if err := atomicfile.WriteContext(f.owned, f.o.Path, f.o.Store.Snapshot(now, withSecrets)); err != nil {
		return withRemedy(err)
	}
	f.saved.Store(&version{complete: true, revision: revision, at: now})
	return nil
}

func withRemedy(err error) error {
	return fmt.Errorf("%w; mqedge's user needs a writable directory with free space there, or set state_file", err)
}
