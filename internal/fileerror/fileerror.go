// Package fileerror shortens errors of the file system for messages that name the file themselves.
package fileerror

import (
	"errors"
	"io/fs"
	"os"
)

// Cause returns the system's error without the operation and the paths, such as "permission denied". It returns other errors unchanged.
func Cause(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	if e, ok := errors.AsType[*os.LinkError](err); ok {
		return e.Err
	}
	return err
}
