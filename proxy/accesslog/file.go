package accesslog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// file is an open log file, pipe or device.
type file struct {
	*os.File
	regular bool
	reader  *os.File // The same regular file, opened for reading. It is nil if that is not possible.
}

// openLogFile opens path for appending, and also for reading if it is a regular file.
func openLogFile(path string) (*file, error) {
	out, err := openFile(path)
	if err != nil {
		return nil, err
	}
	f := &file{File: out, regular: regularFileInfo(out) != nil}
	if !f.regular {
		return f, nil
	}
	if path == "-" {
		path = "/dev/stdout" // It has been redirected to a file.
	}
	if reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
		if isSameRegularFile(out, reader) {
			f.reader = reader
		} else {
			_ = reader.Close() // A rotation came between, and its reopen follows.
		}
	}
	return f, nil
}

func (f *file) Close() error {
	if f.reader != nil {
		_ = f.reader.Close()
	}
	return f.File.Close()
}

// lastLineDiffers reports whether the file is known to have something other than want after its last newline.
func (f *file) lastLineDiffers(want []byte) bool {
	size, differs := f.compareLastLine(want)
	for differs {
		// The file grows page by page while another process writes to it, so a line may only seem cut off. On Linux, an empty write
		// waits for that write to end.
		_, _ = f.Write(nil)
		previousSize := size
		if size, differs = f.compareLastLine(want); size == previousSize {
			break
		}
	}
	return differs
}

// compareLastLine is one attempt of [file.lastLineDiffers]. It also returns the size of the file.
func (f *file) compareLastLine(want []byte) (size int64, differs bool) {
	if f.reader == nil {
		return 0, false
	}
	info, err := f.reader.Stat()
	if err != nil {
		return 0, false
	}
	size = info.Size()
	tail := make([]byte, min(size, int64(len(want))+1))
	if _, err := f.reader.ReadAt(tail, size-int64(len(tail))); err != nil {
		return size, false
	}
	return size, !bytes.Equal(afterLastNewline(tail), want)
}

func afterLastNewline(b []byte) []byte { return b[bytes.LastIndexByte(b, '\n')+1:] }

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
