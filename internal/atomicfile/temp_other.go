//go:build !linux

package atomicfile

import "os"

// isOpenForWriting cannot tell on this system, so only the lock protects a file.
func isOpenForWriting(*os.File) bool { return false }
