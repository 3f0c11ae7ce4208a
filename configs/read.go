package configs

import (
	"fmt"
	"os"

	"github.com/mqedge/mqedge/internal/permission"
	"github.com/mqedge/mqedge/internal/textfile"
)

// readRegular reads a regular file of at most limit bytes.
func readRegular(file string, limit int64) ([]byte, error) {
	if _, err := statRegular(file); err != nil {
		return nil, err
	}
	data, err := textfile.ReadAtMost(file, limit)
	if err != nil {
		return nil, unreadable(file, err)
	}
	return data, nil
}

// openList is like readRegular for a list file, which is parsed line by line to save memory.
func openList(file string) (*os.File, error) {
	info, err := statRegular(file)
	if err != nil {
		return nil, err
	}
	if info.Size() > maxListFile {
		return nil, fmt.Errorf("cannot read %s: the file is larger than the limit of %d MiB: check the path", file, maxListFile>>20)
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, unreadable(file, err)
	}
	return f, nil
}

// statRegular refuses pipes and devices, because opening or reading them could block a reload.
func statRegular(file string) (os.FileInfo, error) {
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return nil, unreadable(file, err)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("cannot read %s: it is not a regular file", file)
	}
	return info, nil
}

func unreadable(file string, err error) error {
	return fmt.Errorf("cannot read %s: %s", file, permission.Cause(file, err))
}
