// Package fileerror removes the operation and the path from file system errors, for messages that already name the file. For example, "open
// /etc/key.pem: permission denied" becomes "permission denied".
package fileerror

import (
	"errors"
	"io/fs"
	"os"
)

// Cause returns the system's error without the operation and the paths. It returns other errors unchanged.
func Cause(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	if e, ok := errors.AsType[*os.LinkError](err); ok {
		return e.Err
	}
	return err
}
