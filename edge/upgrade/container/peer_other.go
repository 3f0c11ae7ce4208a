//go:build !linux

package container

import "os"

// peerIsSameUser trusts nobody, because only Linux can hand connections over.
func peerIsSameUser(*os.File) bool { return false }
