//go:build !linux

package permission

// lacks always returns false, because only on Linux can this package ask the kernel what another account may access.
func (Account) lacks(string, Right) bool { return false }
