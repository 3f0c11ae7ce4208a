//go:build !linux

package permission

func (Account) lacks(string, Right) bool { return false }
