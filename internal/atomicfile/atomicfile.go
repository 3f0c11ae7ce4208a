// Package atomicfile replaces files atomically: a reader, or the next start after a crash, sees either the previous content or the complete
// new content. Only the owner can read the files. Errors omit the name of the temporary file, which would confuse an operator, so the
// caller should add the real path.
package atomicfile

import (
	"context"
	"os"
	"path/filepath"

	"github.com/mqedge/mqedge/internal/fileerror"
)

// Write replaces the file at path, or creates it. If the data cannot be written, the previous file is unchanged.
func Write(path string, data []byte) error { return WriteContext(context.Background(), path, data) }

// WriteContext is like Write, but leaves the previous file if ctx ends before the disk has stored the data. It does not return any sooner.
func WriteContext(ctx context.Context, path string, data []byte) error {
	return publish(path, data, func(temp, path string) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return os.Rename(temp, path)
	})
}

// Create is like Write, but fails with [fs.ErrExist] if the file exists, even if another process has only just created it.
func Create(path string, data []byte) error { return publish(path, data, os.Link) }

// publish writes data to a temporary file beside path, and calls install to give the file its real name.
func publish(path string, data []byte, install func(temp, path string) error) error {
	dir := filepath.Dir(path)
	temp, err := createTemp(dir)
	if err != nil {
		return fileerror.Cause(err)
	}
	defer temp.Close() // Only now may [RemoveLeftovers] take the file. Sync has already reported any write error.
	defer os.Remove(temp.Name())
	if _, err := temp.Write(data); err != nil {
		return fileerror.Cause(err)
	}
	if err := temp.Sync(); err != nil {
		return fileerror.Cause(err)
	}
	if err := install(temp.Name(), path); err != nil {
		return fileerror.Cause(err)
	}
	// Syncing the directory makes the new name survive a power failure. Some file systems and permissions do not allow that, and the
	// file is in place anyway.
	if d, err := os.Open(dir); err == nil {
		_ = d.Sync()
		_ = d.Close()
	}
	return nil
}
