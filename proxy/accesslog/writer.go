package accesslog

import (
	"bytes"
	"context"
	"time"
)

// After a write, lines gather for briefGather. Once steadyAfter writes have followed each other without a pause of steadyGather, the lines
// of a file gather for up to that long. So somebody who tries a few connections sees each line promptly.
const (
	briefGather  = 50 * time.Millisecond
	steadyGather = time.Second
	steadyAfter  = 20
)

// writer writes the lines, in one goroutine. Its batch and Log.waiting are a double buffer.
type writer struct {
	log   *Log
	batch []byte // taken from the log
	rest  []byte // part of batch that was not written yet
	half  bool   // rest begins within a line

	wroteAt time.Time
	inARow  int // The number of writes since the last pause.
}

// run writes lines until ctx ends, and then tries once more. After an error it keeps the lines and tries again later.
func (w *writer) run(ctx context.Context) {
	for {
		isLast := ctx.Err() != nil // This comes first, so that the last flush has every line from before the end.
		if w.flush() {
			w.wroteAt = time.Now()
			w.inARow++
		}
		w.answerFlush()
		if isLast {
			w.log.lost.Add(countLines(w.rest))
			return
		}
		if len(w.rest) == 0 {
			w.waitForLines(ctx)
			continue
		}
		// New lines do not cause another attempt, because the disk may be full.
		select {
		case <-time.After(w.log.retryAfter):
		case <-w.log.urgent:
		case <-ctx.Done():
		}
	}
}

// answerFlush serves a call of [Log.Flush], if one waits. Its lines may have come after the previous write.
func (w *writer) answerFlush() {
	select {
	case flushed := <-w.log.flushes:
		w.flush()
		close(flushed)
	default:
	}
}

// waitForLines waits for lines. Soon after a write it waits a little longer, so that more lines can join: waking this goroutine
// for each line costs up to a tenth of a short plain connection, in the Go scheduler and in futex calls. The first
// line after a pause is written at once, and needs no timer.
func (w *writer) waitForLines(ctx context.Context) {
	l := w.log
	select {
	case <-l.lines:
	case <-l.urgent:
		return
	case <-ctx.Done():
		return
	}
	if time.Since(w.wroteAt) >= steadyGather {
		w.inARow = 0
	}
	left := time.Until(w.nextWrite())
	if left <= 0 {
		return
	}
	select {
	case <-time.After(left):
	case <-l.batchFull:
	case <-l.urgent:
	case <-ctx.Done():
	}
}

// nextWrite returns until when lines gather. That is soon for standard output, pipes and syslog, where a line gets the timestamp of its
// write. A steady file is written at full seconds, because the process wakes up then anyway; see package beat.
func (w *writer) nextWrite() time.Time {
	if w.log.onDisk && w.inARow >= steadyAfter {
		sinceFullSecond := w.wroteAt.Sub(w.wroteAt.Truncate(steadyGather)) // Unlike Truncate, Add keeps the monotonic reading.
		return w.wroteAt.Add(steadyGather - sinceFullSecond)
	}
	return w.wroteAt.Add(briefGather)
}

// flush writes until nothing is waiting or a write fails. It reports whether anything was written.
func (w *writer) flush() (wrote bool) {
	for {
		w.put()
		refused := len(w.rest) > 0
		switched := w.log.switchFile(refused)
		if refused && !switched {
			return wrote
		}
		if refused {
			w.dropHalfLine()
			continue
		}
		if !w.take() {
			return wrote
		}
		wrote = true
	}
}

func (w *writer) put() {
	if len(w.rest) == 0 {
		return
	}
	l := w.log
	l.mu.Lock()
	out := l.out
	l.mu.Unlock()

	n, err := out.Write(w.rest)
	if n > 0 {
		w.half = w.rest[n-1] != '\n'
		l.written.Add(countLines(w.rest[:n]))
		w.rest = w.rest[n:]
	}

	l.mu.Lock()
	l.writeErr = err
	if err != nil {
		l.recentErr = err
	}
	l.mu.Unlock()
}

// take moves the waiting lines to batch. Lines from before a Reopen are taken separately.
func (w *writer) take() bool {
	l := w.log
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.waiting)
	if l.next != nil {
		n, l.upTo = l.upTo, 0
	}
	later := append(w.batch[:0], l.waiting[n:]...)
	w.batch, l.waiting = l.waiting[:n], later
	w.rest = w.batch
	return n > 0
}

// dropHalfLine removes the rest of a line whose beginning is in the old file.
func (w *writer) dropHalfLine() {
	if !w.half {
		return
	}
	w.rest = w.rest[bytes.IndexByte(w.rest, '\n')+1:]
	w.half = false
	w.log.lost.Add(1)
}

// switchFile switches to the file of Reopen, once the old file has all earlier lines, or a write to it has failed.
func (l *Log) switchFile(refused bool) bool {
	l.mu.Lock()
	if l.next == nil || l.upTo > 0 && !refused {
		l.mu.Unlock()
		return false
	}
	old := l.out
	l.out, l.next, l.upTo = l.next, nil, 0
	l.mu.Unlock()
	_ = old.Close() // all writes were checked
	return true
}

func countLines(b []byte) uint64 {
	return uint64(bytes.Count(b, []byte{'\n'}))
}
