package journal

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQueued is the number of lines that can wait for a slow reader.
	maxQueued = 1024
	// flushTime bounds the wait for a stuck reader, at the start and at the end.
	flushTime = time.Second
)

// writer prevents a slow reader of the log from blocking those who write it. While it runs, lines go through a bounded queue.
// Lines that do not fit are dropped and counted.
type writer struct {
	out     io.Writer
	lines   chan []byte
	running atomic.Bool
	lost    atomic.Uint64

	directMu   sync.Mutex      // Serialises writeDirectly, and guards stuckWrite.
	stuckWrite <-chan struct{} // Nil unless a direct write has timed out. Closed when that write returns.
}

func newWriter(out io.Writer) *writer {
	return &writer{out: out, lines: make(chan []byte, maxQueued)}
}

func (w *writer) Write(line []byte) (int, error) {
	line = bytes.Clone(line)
	if !w.running.Load() && w.writeDirectly(line) {
		return len(line), nil
	}
	select {
	case w.lines <- line:
	default:
		w.lost.Add(1)
	}
	return len(line), nil
}

// writeDirectly writes a line while run has not started, so that the log of a failed start is complete. It waits for a stuck reader only
// once, for flushTime. After that it returns false, and lines must be queued.
func (w *writer) writeDirectly(line []byte) bool {
	w.directMu.Lock()
	defer w.directMu.Unlock()
	if w.stuckWrite != nil || w.running.Load() {
		return false
	}
	written := inBackground(func() { w.out.Write(line) })
	select {
	case <-written:
	case <-time.After(flushTime):
		w.stuckWrite = written
	}
	return true
}

// run writes the queued lines until ctx ends, and then the remaining ones unless the reader is stuck.
func (w *writer) run(ctx context.Context) {
	w.directMu.Lock()
	w.running.Store(true)
	stuckWrite := w.stuckWrite
	w.directMu.Unlock()
	awaitFlush(ctx, inBackground(func() {
		if stuckWrite != nil {
			<-stuckWrite // The lines must keep their order.
		}
		w.write(ctx.Done())
	}))
}

func (w *writer) write(done <-chan struct{}) {
	var reported uint64
	for {
		select {
		case line := <-w.lines:
			w.out.Write(line)
			if lost := w.lost.Load(); lost > reported && len(w.lines) == 0 {
				fmt.Fprintf(w.out, "level=WARN msg=\"log lines were lost, since nobody read them\" lines=%d\n", lost-reported)
				reported = lost
			}
			continue
		default:
		}
		select {
		case line := <-w.lines:
			w.out.Write(line)
		case <-done:
			if len(w.lines) == 0 {
				return
			}
		}
	}
}

// inBackground starts f, and returns a channel that is closed when f has returned.
func inBackground(f func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return done
}

// awaitFlush waits for the end of ctx, and then at most flushTime for done.
func awaitFlush(ctx context.Context, done <-chan struct{}) {
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(flushTime):
	}
}
