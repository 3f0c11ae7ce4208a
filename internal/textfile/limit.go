package textfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
)

// ReadAtMost is like [os.ReadFile], but refuses a file of more than limit bytes, so that a wrong path cannot exhaust the memory. The file may
// be a pipe or a device. The content is not decoded. Every error is an [fs.PathError].
func ReadAtMost(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > limit {
		return nil, tooLarge(name, limit)
	}
	// Pipes and devices state no size, and a regular file may grow meanwhile.
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, tooLarge(name, limit)
	}
	return data, nil
}

func tooLarge(name string, limit int64) error {
	unit := "bytes"
	for _, larger := range []string{"KiB", "MiB"} {
		if limit >= 1024 && limit%1024 == 0 {
			limit, unit = limit/1024, larger
		}
	}
	return &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("the file is larger than the limit of %d %s: check the path", limit, unit)}
}
