package exhook

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/problem"
)

// stateWriter writes the state file, which keeps the hooks and the EMQX nodes across a restart. It has its own goroutine, because the event
// loop must not wait for the disk.
type stateWriter struct {
	log     *eventLog
	unsaved atomic.Pointer[unsavedState]
	wake    chan struct{}
	disk    *diskjob.Runner
	problem problem.Latest
}

type unsavedState struct {
	file  string // "": write nothing, and clear the problem.
	state hook.State
}

func newStateWriter(log *eventLog) *stateWriter {
	return &stateWriter{log: log, wake: make(chan struct{}, 1), disk: diskjob.NewRunner(diskjob.SaveTimeout)}
}

// save schedules a write, which replaces any pending one.
func (w *stateWriter) save(file string, state hook.State) {
	w.unsaved.Store(&unsavedState{file, state})
	beat.Wake(w.wake)
}

// cancel drops the pending write and its retries.
func (w *stateWriter) cancel() { w.save("", hook.State{}) }

// run writes at most once a second, and a last time when finished is closed.
func (w *stateWriter) run(finished <-chan struct{}) {
	var pause <-chan time.Time
	lastError := ""
	write := func() {
		s := w.unsaved.Swap(nil)
		if s == nil {
			return
		}
		pause = time.After(time.Second)
		var err error
		if s.file != "" {
			err = w.disk.Do(func() error { return s.state.Save(s.file) })
		}
		if errors.Is(err, diskjob.ErrStalled) {
			err = &hook.StateError{File: s.file, Err: err, Remedy: "check that disk"}
		}
		text := ""
		w.problem.Set(err)
		if err != nil {
			w.unsaved.CompareAndSwap(nil, s) // The state may not change again for months, so try again after the pause.
			if text = err.Error(); text != lastError {
				w.log.write(slog.LevelError, text)
			}
		}
		lastError = text
	}
	for {
		select {
		case <-w.wake:
			if pause == nil {
				write()
			}
		case <-pause:
			pause = nil
			write()
		case <-finished:
			write()
			return
		}
	}
}
