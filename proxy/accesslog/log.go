package accesslog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/problem"
)

const (
	defaultBuffer = 1 << 20
	// The writer goroutine (see [Log.Run]) stops waiting for more lines once fullBatch bytes are buffered, or half the buffer is full.
	fullBatch = 64 << 10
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
	canReopen   bool // path names a file or a pipe, and not standard output
	onDisk      bool // path was a regular file at first, unlike a pipe or a terminal
	format      *Format
	logger      *slog.Logger
	maxBuffered int
	maxLine     int

	flushTimeout   time.Duration // how long Run may take to write the remaining lines when it ends
	retryInterval  time.Duration // pause after a failed write
	reportInterval time.Duration // how often lost lines are reported

	reopenErr   problem.Latest // The result of the latest Reopen.
	overflowErr problem.Latest // errSlow while lines are lost because the buffer is full.

	written, lost atomic.Uint64
	linesWaiting  chan struct{}      // capacity 1
	batchFull     chan struct{}      // signals that a full batch is waiting
	reopenOrFlush chan struct{}      // wakes the writer at once
	flushes       chan chan struct{} // requests from Flush; the writer closes each after its next attempt to write

	mu           sync.Mutex // never held during a system call
	waiting      []byte     // complete lines that the writer has not taken yet
	out          io.WriteCloser
	nextOut      io.WriteCloser // The file that Reopen has opened, until it replaces out.
	oldFileBytes int            // While nextOut is set, how many bytes of waiting still belong in out.
	writeErr     error          // error of the last write
	recentErr    error          // The latest write error since the last report.
	closed       bool
}

// Open opens path for appending: a file or a named pipe, "-" for standard output, "" for none, which returns a nil
// Log. Lines are buffered from now on, and written once [Log.Run] runs. If Run is not called, call [Log.Close].
func Open(path string, o Options) (*Log, error) {
	if path == "" {
		return nil, nil
	}
	out, err := openFile(path)
	if err != nil {
		return nil, err
	}
	l := New(path, out, o)
	l.canReopen = path != "-"
	if info, err := out.Stat(); err == nil {
		l.onDisk = l.canReopen && info.Mode().IsRegular()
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
		flushes: make(chan chan struct{}, 1),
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
	err := l.writeErr
	l.mu.Unlock()
	const subject = "edge access_log"
	if err != nil {
		return problem.Caused(problem.LogFailing, subject, "the access log cannot be written", err)
	}
	return cmp.Or(
		l.reopenErr.Err(problem.LogFailing, subject, "the access log could not be reopened, so lines still go to the previous file"),
		l.overflowErr.Err(problem.LogFailing, subject, "the access log loses lines"),
	)
}

// Reopen opens the path again, after a rotation has moved the file. Earlier lines go to the old file, later ones to
// the new one. It does not wait for the writer. On error the old file stays in use.
func (l *Log) Reopen() error {
	if l == nil || !l.canReopen {
		return nil
	}
	f, err := openFile(l.path)
	if l.reopenErr.Set(err) != nil {
		return fmt.Errorf("cannot reopen the access log: %w; lines still go to the previously opened file", err)
	}
	l.mu.Lock()
	superseded := l.nextOut
	if l.closed {
		superseded = f
	} else {
		l.nextOut, l.oldFileBytes = f, len(l.waiting)
	}
	l.mu.Unlock()
	if superseded != nil {
		_ = superseded.Close() // Nothing was written to it.
	}
	beat.Wake(l.reopenOrFlush)
	return nil
}

// ReopenIfOnDisk is like [Log.Reopen], but leaves a pipe or a device open. Nobody rotates those, and a pipe cannot be opened while its
// reader restarts.
func (l *Log) ReopenIfOnDisk() error {
	if l == nil || !l.onDisk {
		return nil
	}
	return l.Reopen()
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
	_ = out.Close() // nothing more can be written
	if next != nil {
		_ = next.Close()
	}
}

func openFile(path string) (*os.File, error) {
	if path == "-" {
		return duplicateStdout()
	}
	// Without O_NONBLOCK, opening a named pipe waits for a reader. With it, a pipe can also be closed during a write.
	// It has no effect on ordinary files.
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o640)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, openRemedy(path, err))
	}
	return f, nil
}

// duplicateStdout returns a duplicate of standard output, which the log may close. It also makes a broken pipe an ordinary error. On
// descriptor 1 itself, a broken pipe makes the Go runtime end the process.
func duplicateStdout() (*os.File, error) {
	syscall.ForkLock.RLock()
	fd, err := syscall.Dup(syscall.Stdout)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, fmt.Errorf("cannot use standard output: %w: start mqedge with standard output open, or set access_log.path to a file", err)
	}
	return os.NewFile(uintptr(fd), "standard output"), nil
}

func openRemedy(path string, err error) string {
	switch {
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR):
		return "create the directory " + filepath.Dir(path) + `, or set the path to "-" for standard output`
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		return fmt.Sprintf("give write permission to mqedge's user (uid %d)", os.Getuid())
	case errors.Is(err, syscall.EISDIR):
		return "the path must name a file, not a directory"
	case errors.Is(err, syscall.ENXIO):
		return "start the program that reads from the pipe first"
	case errors.Is(err, syscall.EROFS):
		return "the file system is mounted read-only: choose another path"
	}
	return "the path must be a file that mqedge can create or append to"
}
