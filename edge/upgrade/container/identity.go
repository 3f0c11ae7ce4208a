package container

import (
	"path/filepath"
	"slices"
)

// Identity tells a replacement from another edge or agent that uses the same directory.
type Identity struct {
	StateFile string // It is "" if the process has no place for one. The file need not exist.
	Addresses []string
}

// replaces reports whether two processes that have met in one directory do the same job. They may have mounted it at different paths.
func (id Identity) replaces(other Identity) bool {
	sameFile := filepath.Base(id.StateFile) == filepath.Base(other.StateFile)
	commonAddress := slices.ContainsFunc(id.Addresses, func(addr string) bool { return slices.Contains(other.Addresses, addr) })
	return sameFile && commonAddress
}

func (id Identity) equal(other Identity) bool {
	return id.StateFile == other.StateFile && slices.Equal(id.Addresses, other.Addresses)
}
