package accesslog

import (
	"cmp"
	"context"
	"errors"
	"time"
)

var errSlow = errors.New("lines are produced faster than they can be written")

// Run writes lines until ctx ends. Then it writes the rest within two seconds, closes the file and returns. Call it only once. If a write
// cannot be interrupted, because the disk or the reader of standard output is stuck, the writer's goroutine outlives Run until it ends.
func (l *Log) Run(ctx context.Context) {
	if l == nil { // There is no access log.
		<-ctx.Done()
		return
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w := writer{log: l}
		w.run(ctx)
	}()

	// Report from here, since the writer may be stuck in a write.
	ticker := time.NewTicker(l.reportInterval)
	defer ticker.Stop()
	var reported uint64
	for running := true; running; {
		select {
		case <-ticker.C:
			reported = l.report(reported)
		case <-ctx.Done():
			running = false
		}
	}

	select {
	case <-ended:
	case <-time.After(l.flushTimeout):
	}
	l.Close()
	l.report(reported)
}

// report logs a warning if writes are failing, or if more lines are lost than already reported. It returns the new total of lost lines.
func (l *Log) report(reported uint64) uint64 {
	lost := l.lost.Load()
	l.mu.Lock()
	failing, cause := l.writeErr != nil, cmp.Or(l.writeErr, l.recentErr) // The disk may have been full until a moment ago.
	l.recentErr = nil
	l.mu.Unlock()
	if lost == reported && !failing {
		l.overflowErr.Set(nil)
		return reported
	}
	if cause == nil {
		cause = errSlow
		l.overflowErr.Set(errSlow) // For [Log.Problem].
	} else {
		l.overflowErr.Set(nil)
	}
	l.logger.Warn("access log lines are being lost or delayed; traffic is not affected",
		"path", l.path, "lost", lost-reported, "lost_total", lost, "cause", cause)
	return lost
}
