package accesslog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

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
