//go:build !unix

package upgrade

import (
	"errors"
	"os"
	"syscall"
)

// closeOnExec does nothing: other systems pass files explicitly.
func closeOnExec(int) {}

// Duplicate is not supported on this system.
func Duplicate(syscall.Conn) (*os.File, error) { return nil, errors.ErrUnsupported }
