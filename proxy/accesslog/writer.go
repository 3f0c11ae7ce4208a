package accesslog

import (
	"bytes"
	"context"
	"io"
	"os"
	"time"
)

// After a write, the writer collects lines for shortBatchDelay, so that somebody who tries a few connections sees each line promptly. Under
// steady load it collects them for up to longBatchDelay, if the log is a regular file. Steady load means writesUntilLongDelay writes
// without a pause of longBatchDelay.
const (
	shortBatchDelay      = 50 * time.Millisecond
	longBatchDelay       = time.Second
	writesUntilLongDelay = 20
)

// writer moves the lines from a [Log] to its file, in the goroutine that [Log.Run] starts. Its batch and Log.waiting are a double buffer.
type writer struct {
	log       *Log
	batch     []byte // the lines taken from Log.waiting
	unwritten []byte // part of batch that was not written yet

	wroteAt           time.Time
	consecutiveWrites int // The number of writes since the last pause.
}

// run writes lines until ctx ends, and then tries once more. After an error it keeps the lines and tries again later.
func (w *writer) run(ctx context.Context) {
	for {
		isLast := ctx.Err() != nil // This comes first, so that the last flush has every line from before the end.
		if w.flush() {
			w.wroteAt = time.Now()
			w.consecutiveWrites++
		}
		w.serveFlush()
		if isLast {
			w.log.lost.Add(countLines(w.unwritten))
			return
		}
		if len(w.unwritten) == 0 {
			w.waitForLines(ctx)
			continue
		}
		// New lines do not cause another attempt, because the disk may be full.
		select {
		case <-time.After(w.log.retryInterval):
		case <-w.log.reopenOrFlush:
		case <-ctx.Done():
		}
	}
}

// serveFlush serves a waiting call of [Log.Flush]. It writes again, because that caller's lines may have arrived after the previous write.
func (w *writer) serveFlush() {
	select {
	case flushed := <-w.log.flushes:
		w.flush()
		close(flushed)
	default:
	}
}

// waitForLines waits for a line, and then collects more until [writer.nextWrite]. Waking this goroutine for each line would cost up to a
// tenth of the CPU time of a short connection without TLS, in the Go scheduler and in futex calls. The first line after a pause is written
// at once.
func (w *writer) waitForLines(ctx context.Context) {
	l := w.log
	select {
	case <-l.linesWaiting:
	case <-l.reopenOrFlush:
		return
	case <-ctx.Done():
		return
	}
	if time.Since(w.wroteAt) >= longBatchDelay {
		w.consecutiveWrites = 0
	}
	left := time.Until(w.nextWrite())
	if left <= 0 {
		return
	}
	select {
	case <-time.After(left):
	case <-l.batchFull:
	case <-l.reopenOrFlush:
	case <-ctx.Done():
	}
}

// nextWrite returns until when lines are collected. Standard output, pipes and syslog always get the short delay, because there a line gets
// the timestamp of its write. The long delay ends at a full second, when the process wakes up anyway; see package beat.
func (w *writer) nextWrite() time.Time {
	if w.log.onDisk.Load() && w.consecutiveWrites >= writesUntilLongDelay {
		sinceFullSecond := w.wroteAt.Sub(w.wroteAt.Truncate(longBatchDelay)) // Unlike Truncate, Add keeps the monotonic reading.
		return w.wroteAt.Add(longBatchDelay - sinceFullSecond)
	}
	return w.wroteAt.Add(shortBatchDelay)
}

// flush writes until nothing is waiting or a write fails. It reports whether anything was written.
func (w *writer) flush() (wrote bool) {
	for {
		w.writeBatch()
		writeFailed := len(w.unwritten) > 0
		switched := w.switchFile(writeFailed)
		if writeFailed && !switched {
			return wrote
		}
		if writeFailed {
			continue
		}
		if !w.takeBatch() {
			return wrote
		}
		wrote = true
	}
}

// writeBatch makes one attempt to write the unwritten part of the batch, and records the error.
func (w *writer) writeBatch() {
	if len(w.unwritten) == 0 {
		return
	}
	l := w.log
	l.mu.Lock()
	out := l.out
	l.mu.Unlock()

	err := w.endForeignLine(out)
	if err == nil {
		var n int
		n, err = out.Write(w.unwritten)
		l.written.Add(countLines(w.unwritten[:n]))
		w.unwritten = w.unwritten[n:]
	}

	l.mu.Lock()
	l.writeErr = err
	if err != nil {
		l.recentErr = err
	}
	l.mu.Unlock()
}

// endForeignLine ends a line of another process that a full disk has cut off, so that the next line is not joined to it. That process may
// be an earlier one, or the other process of an upgrade, which still writes to the file. So this is needed before every write.
func (w *writer) endForeignLine(out io.Writer) error {
	f, readable := out.(interface{ lastLineDiffers([]byte) bool })
	if !readable || !f.lastLineDiffers(w.partialLine()) {
		return nil
	}
	w.dropPartialLine() // Its beginning is no longer at the end of the file.
	if !f.lastLineDiffers(nil) {
		return nil
	}
	_, err := out.Write([]byte{'\n'})
	return err
}

// partialLine returns the beginning of a line whose rest has not been written yet. It is empty between two lines.
func (w *writer) partialLine() []byte {
	return afterLastNewline(w.batch[:len(w.batch)-len(w.unwritten)])
}

// takeBatch moves the waiting lines to batch, and reports whether there were any. After a Reopen, it takes only the old file's lines.
func (w *writer) takeBatch() bool {
	l := w.log
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.waiting)
	if l.nextOut != nil {
		n, l.oldFileBytes = l.oldFileBytes, 0
	}
	forNextFile := append(w.batch[:0], l.waiting[n:]...)
	w.batch, l.waiting = l.waiting[:n], forNextFile
	w.unwritten = w.batch
	return n > 0
}

// dropPartialLine removes the rest of a line that cannot be completed.
func (w *writer) dropPartialLine() {
	if len(w.partialLine()) == 0 {
		return
	}
	w.unwritten = w.unwritten[bytes.IndexByte(w.unwritten, '\n')+1:]
	w.log.lost.Add(1)
}

// switchFile switches to the file that Reopen has opened, once the old file has all earlier lines or a write to it has failed. It reports
// whether it has switched.
func (w *writer) switchFile(writeFailed bool) bool {
	l := w.log
	l.mu.Lock()
	if l.nextOut == nil || l.oldFileBytes > 0 && !writeFailed {
		l.mu.Unlock()
		return false
	}
	old, next := l.out, l.nextOut
	l.out, l.nextOut, l.oldFileBytes = next, nil, 0
	l.mu.Unlock()
	if writeFailed && !isSameRegularFile(old, next) { // A reload reopens the file even if nobody has rotated it.
		w.dropPartialLine()
	}
	_ = old.Close() // all writes were checked
	return true
}

func isSameRegularFile(a, b io.Writer) bool {
	infoA, infoB := regularFileInfo(a), regularFileInfo(b)
	return infoA != nil && infoB != nil && os.SameFile(infoA, infoB)
}

// regularFileInfo returns nil unless out is a regular file.
func regularFileInfo(out io.Writer) os.FileInfo {
	file, ok := out.(interface{ Stat() (os.FileInfo, error) })
	if !ok {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return info
}

func countLines(b []byte) uint64 {
	return uint64(bytes.Count(b, []byte{'\n'}))
}
