package accesslog

import (
	"cmp"
	"context"
	"errors"
	"time"
)

var errSlow = errors.New("lines are produced faster than they can be written")

// Run writes lines until ctx ends. Then it writes the rest within two seconds, closes the file and returns. It is
// called once. Only a write that cannot be interrupted (standard output is a pipe whose reader is stuck) may outlive
// it, in a goroutine that ends with the write.
func (l *Log) Run(ctx context.Context) {
	if l == nil {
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
	ticker := time.NewTicker(l.reportEvery)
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
	case <-time.After(l.flushWithin):
	}
	l.Close()
	l.report(reported)
}

// report logs lines that were lost since the given count, and write errors. It returns the new count.
func (l *Log) report(before uint64) uint64 {
	lost := l.lost.Load()
	l.mu.Lock()
	failing, cause := l.writeErr != nil, cmp.Or(l.writeErr, l.recentErr) // The disk may have been full until a moment ago.
	l.recentErr = nil
	l.mu.Unlock()
	if lost == before && !failing {
		l.keptUp.Set(nil)
		return before
	}
	if cause == nil {
		cause = l.keptUp.Set(errSlow)
	} else {
		l.keptUp.Set(nil)
	}
	l.logger.Warn("access log lines are being lost or delayed; traffic is not affected",
		"path", l.path, "lost", lost-before, "lost_total", lost, "cause", cause)
	return lost
}
