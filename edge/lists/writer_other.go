//go:build !linux

package lists

// isOpenForWriting is false, because only Linux can tell.
func isOpenForWriting(string) bool { return false }
