package certs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/mqedge/mqedge/internal/fileerror"
)

// maxFile is well above the size of a CRL with a million entries (about 40 MiB). It prevents that a wrong path exhausts the memory.
const maxFile = 256 << 20

// file is a file with its content. Errors about it begin with its name and end with a remedy.
type file struct {
	name string
	data []byte
}

func readFile(name string) (file, error) {
	f, err := openFile(name)
	if err != nil {
		return file{}, err
	}
	defer f.Close()
	data, err := io.ReadAll(f)
	if err != nil {
		return file{}, unreadable(name, err)
	}
	return file{name, data}, nil
}

func openFile(name string) (*os.File, error) {
	info, err := os.Stat(name) // first, since opening a pipe would block until it has a writer
	switch {
	case err != nil:
		return nil, unreadable(name, err)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("cannot read %s: it is not a regular file", name)
	case info.Size() > maxFile:
		return nil, fmt.Errorf("cannot read %s: it is larger than %d MiB: check the path", name, maxFile>>20)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, unreadable(name, err)
	}
	return f, nil
}

func unreadable(name string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		if path, info := obstacle(name); info != nil {
			return fmt.Errorf("cannot read %s: permission denied: %s", name, denied(path, info, account{os.Geteuid(), os.Getegid()}))
		}
	}
	return fmt.Errorf("cannot read %s: %w", name, fileerror.Cause(err))
}

// obstacle returns the file or directory that this process has no permission for. It follows links, because the directory may be on the path of
// their target, as with certbot's live and archive.
func obstacle(path string) (string, fs.FileInfo) {
	for range 100 { // links may form a circle
		info, err := os.Lstat(path)
		switch {
		case errors.Is(err, fs.ErrPermission) && filepath.Dir(path) != path:
			path = filepath.Dir(path)
		case err != nil:
			return "", nil
		case info.Mode()&fs.ModeSymlink == 0:
			return path, info
		default:
			to, err := os.Readlink(path)
			if err != nil {
				return "", nil
			}
			if !filepath.IsAbs(to) {
				to = filepath.Join(filepath.Dir(path), to)
			}
			path = to
		}
	}
	return "", nil
}
