package certs

import (
	"fmt"
	"io"
	"os"

	"github.com/mqedge/mqedge/internal/permission"
)

// MaxFileSize is well above the size of a CRL with a million entries (about 40 MiB). It keeps a wrong path from exhausting memory.
const MaxFileSize = 256 << 20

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
	info, err := os.Stat(name) // Stat comes first, since opening a pipe would block until it has a writer
	switch {
	case err != nil:
		return nil, unreadable(name, err)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("cannot read %s: it is not a regular file", name)
	case info.Size() > MaxFileSize:
		return nil, fmt.Errorf("cannot read %s: it is larger than %d MiB: check the path", name, MaxFileSize>>20)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, unreadable(name, err)
	}
	return f, nil
}

func unreadable(name string, err error) error {
	return fmt.Errorf("cannot read %s: %w", name, permission.Cause(name, err))
}
