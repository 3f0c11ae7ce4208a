// Package diskjob limits how long a caller waits for a disk that has stalled, such as a network disk whose server is down.
//
// A system call on a file cannot be interrupted. So a job, which is a function that makes such calls, runs in its own goroutine, and
// continues after its caller has given up. That goroutine can outlive the component that owns the [Runner].
package diskjob

import (
	"errors"
	"sync"
	"time"
)

// SaveTimeout is the timeout for writing a state file. A disk that is only busy can take several seconds to sync a file.
const SaveTimeout = 10 * time.Second

// ErrStalled means that a job has exceeded its timeout. The job may still succeed later.
var ErrStalled = errors.New("the disk does not respond")

// Runner runs one job at a time, and keeps at most one more waiting. So a stalled disk costs one goroutine, however many jobs are
// requested. A Runner is safe for concurrent use.
type Runner struct {
	timeout time.Duration

	mu      sync.Mutex
	running bool
	waiting *request      // The job that runs next, or nil.
	stalled chan struct{} // It is closed while the running job is past its timeout, and replaced when that job ends.
}

// request is a job with its result.
type request struct {
	job  func() error
	err  error
	done chan struct{} // It is closed when err is set.
}

// NewRunner returns a Runner whose jobs count as stalled after the timeout.
func NewRunner(timeout time.Duration) *Runner {
	return &Runner{timeout: timeout, stalled: make(chan struct{})}
}

// Do runs the job, and returns its result. It returns [ErrStalled] instead as soon as this job or the one before it has stalled. The job
// then still runs when the disk responds.
//
// The job replaces any job that is still waiting, whose caller gets the result of the new job. So each job must do all that the earlier
// ones would have done, as writing the latest state does.
func (r *Runner) Do(job func() error) error {
	r.mu.Lock()
	if r.waiting == nil {
		r.waiting = &request{done: make(chan struct{})}
	}
	req, stalled := r.waiting, r.stalled
	req.job = job
	if !r.running {
		r.running = true
		go r.work()
	}
	r.mu.Unlock()
	select {
	case <-req.done:
		return req.err
	case <-stalled:
		return ErrStalled
	}
}

// Stalled reports whether the running job is past its timeout.
func (r *Runner) Stalled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-r.stalled:
		return true
	default:
		return false
	}
}

// work runs jobs until none is waiting.
func (r *Runner) work() {
	for {
		r.mu.Lock()
		req, stalled := r.waiting, r.stalled
		r.waiting, r.running = nil, req != nil
		r.mu.Unlock()
		if req == nil {
			return
		}
		timeout := time.AfterFunc(r.timeout, func() { close(stalled) })
		req.err = req.job()
		if inTime := timeout.Stop(); !inTime {
			r.mu.Lock()
			r.stalled = make(chan struct{})
			r.mu.Unlock()
		}
		close(req.done)
	}
}
