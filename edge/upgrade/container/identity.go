package container

import (
	"path/filepath"
	"slices"
)

// Identity says which edge or agent a process is. In an upgrade, the new container finds the old one through a socket in the state file's
// directory, on a shared volume. Unrelated edges and agents may use that directory too.
type Identity struct {
	StateFile string   // It is "" if no path is configured and there is no default. The file need not exist.
	Addresses []string // The listeners' bind addresses, or the gossip address of a process without listeners.
}

// replaces reports whether id and other are the same edge or agent. They may mount the directory at different paths.
func (id Identity) replaces(other Identity) bool {
	sameFile := filepath.Base(id.StateFile) == filepath.Base(other.StateFile)
	commonAddress := slices.ContainsFunc(id.Addresses, func(addr string) bool { return slices.Contains(other.Addresses, addr) })
	return sameFile && commonAddress
}

func (id Identity) equal(other Identity) bool {
	return id.StateFile == other.StateFile && slices.Equal(id.Addresses, other.Addresses)
}
