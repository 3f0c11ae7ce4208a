package accesslog

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/problem"
)

const (
	defaultBuffer = 1 << 20
	// The writer goroutine (see [Log.Run]) stops waiting for more lines once fullBatch bytes are buffered, or half the buffer is full.
	fullBatch = 64 << 10
	// diskTimeout is how long a start, a reload or a command waits for the file to open. It then opens in the background.
	diskTimeout = 5 * time.Second
)

// Options configure a Log. Only Format is required.
type Options struct {
	Format  *Format
	Buffer  int          // max bytes waiting to be written; the batch being written may be as large again; 0 = 1 MiB
	MaxLine int          // max bytes of a line; texts from clients are shortened to fit; 0 = no limit
	Logger  *slog.Logger // logs lost lines; nil = slog.Default()
}

// Log is an access log. Its methods may be called concurrently, and Log.Log never blocks.
//
// A nil *Log is a disabled log: all methods do nothing.
type Log struct {
	path        string
	canReopen   bool        // path names a file or a pipe, and not standard output
	onDisk      atomic.Bool // path is a regular file, unlike a pipe or a terminal
	format      *Format
	logger      *slog.Logger
	maxBuffered int
	maxLine     int

	flushTimeout   time.Duration // how long Run may take to write the remaining lines when it ends
	retryInterval  time.Duration // pause after a failed write
	reportInterval time.Duration // how often lost lines are reported

	opener      *diskjob.Runner // It runs openNext.
	openErr     problem.Latest  // The result of the latest openNext.
	overflowErr problem.Latest  // errSlow while lines are lost because the buffer is full.

	written, lost atomic.Uint64
	linesWaiting  chan struct{}      // capacity 1
	batchFull     chan struct{}      // signals that a full batch is waiting
	reopenOrFlush chan struct{}      // wakes the writer at once
	flushes       chan chan struct{} // requests from Flush; the writer closes each after its next attempt to write

	mu           sync.Mutex     // never held during a system call
	waiting      []byte         // complete lines that the writer has not taken yet
	out          io.WriteCloser // It is notOpen until the file has been opened.
	nextOut      io.WriteCloser // The file that Reopen has opened, until it replaces out.
	oldFileBytes int            // While nextOut is set, how many bytes of waiting still belong in out.
	writeErr     error          // error of the last write
	recentErr    error          // The latest write error since the last report.
	closed       bool
}

// Open opens path for appending: a file or a named pipe, "-" for standard output, "" for none, which returns a nil
// Log. Lines are buffered from now on, and written once [Log.Run] runs. If Run is not called, call [Log.Close].
//
// A stalled disk is no error, because it must not keep mqedge from serving. The log then reports a problem, and buffers its lines.
func Open(path string, o Options) (*Log, error) {
	if path == "" {
		return nil, nil
	}
	l := New(path, notOpen{}, o)
	l.canReopen = path != "-"
	l.onDisk.Store(l.canReopen) // Until the file is open, so that a reload tries again after a stalled attempt has failed.
	if err := l.opener.Do(l.openNext); err != nil && !errors.Is(err, diskjob.ErrStalled) {
		return nil, err
	}
	return l, nil
}

// New is like [Open] for another destination than a file. The name is for messages. Closing out must interrupt a write.
func New(name string, out io.WriteCloser, o Options) *Log {
	if o.Buffer <= 0 {
		o.Buffer = defaultBuffer
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	return &Log{
		path: name, format: o.Format, logger: o.Logger, maxBuffered: o.Buffer, maxLine: o.MaxLine, out: out,
		flushTimeout: 2 * time.Second, retryInterval: time.Second, reportInterval: 10 * time.Second,
		linesWaiting: make(chan struct{}, 1), batchFull: make(chan struct{}, 1), reopenOrFlush: make(chan struct{}, 1),
		flushes: make(chan chan struct{}, 1), opener: diskjob.NewRunner(diskTimeout),
	}
}

// Log formats r and buffers the line. If the buffer is full the line is lost.
func (l *Log) Log(r *Record) {
	if l == nil {
		return
	}
	l.mu.Lock()
	oldLen := len(l.waiting)
	l.waiting = append(l.format.appendWithin(l.waiting, r, l.maxLine), '\n')
	if len(l.waiting) > l.maxBuffered || l.closed {
		l.waiting = l.waiting[:oldLen]
		l.mu.Unlock()
		l.lost.Add(1)
		return
	}
	batch := min(fullBatch, l.maxBuffered/2)
	batchFull := oldLen <= batch && len(l.waiting) > batch
	l.mu.Unlock()
	if oldLen == 0 { // Otherwise the first buffered line has already woken the writer.
		beat.Wake(l.linesWaiting)
	}
	if batchFull {
		beat.Wake(l.batchFull)
	}
}

// Flush writes the buffered lines now, and waits until that is done or ctx ends. It is for a process that exits without ending Run.
func (l *Log) Flush(ctx context.Context) {
	if l == nil {
		return
	}
	flushed := make(chan struct{})
	select {
	case l.flushes <- flushed:
		beat.Wake(l.reopenOrFlush)
	case <-ctx.Done():
	}
	select {
	case <-flushed:
	case <-ctx.Done():
	}
}

// Written returns how many lines were written.
func (l *Log) Written() uint64 {
	if l == nil {
		return 0
	}
	return l.written.Load()
}

// Lost returns how many lines were dropped, for example because the buffer was full.
func (l *Log) Lost() uint64 {
	if l == nil {
		return 0
	}
	return l.lost.Load()
}

// Problem returns an error while lines are being lost or delayed, or still go to a rotated file.
func (l *Log) Problem() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	err, isOpen := l.writeErr, l.out != notOpen{}
	l.mu.Unlock()
	const subject = "edge access_log"
	openEffect := "the access log could not be reopened, so lines still go to the previous file"
	if !isOpen {
		openEffect = "the access log could not be opened"
	}
	switch {
	case err != nil && isOpen:
		return problem.Caused(problem.LogFailing, subject, "the access log cannot be written", err)
	case l.opener.Stalled():
		return problem.Caused(problem.LogFailing, subject, openEffect, diskjob.ErrStalled)
	}
	return cmp.Or(
		l.openErr.Err(problem.LogFailing, subject, openEffect),
		l.overflowErr.Err(problem.LogFailing, subject, "the access log loses lines"),
	)
}

// Close drops buffered lines and closes the file. It is only needed if Run is not called. Further calls do nothing.
func (l *Log) Close() {
	if l == nil {
		return
	}
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return
	}
	l.closed = true
	out, next := l.out, l.nextOut
	l.lost.Add(countLines(l.waiting))
	l.waiting = nil
	l.mu.Unlock()
	// On a network disk, a close waits for the server. Nothing can be done about its error.
	_ = diskjob.NewRunner(l.flushTimeout).Do(func() error {
		if next != nil {
			_ = next.Close()
		}
		return out.Close()
	})
}
