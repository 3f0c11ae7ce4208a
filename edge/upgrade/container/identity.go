package container

import (
	"path/filepath"
	"slices"
)

// Identity says which edge or agent a process is. In an upgrade, the new container finds the old one through a socket in the state file's
// directory, on a shared volume. Unrelated edges and agents may use that directory too.
type Identity struct {
	StateFile string   // It is "" unless a key or the environment chooses its directory. The file need not exist.
	Addresses []string // The listeners' bind addresses, or the gossip address of a process without listeners.
	// FormerName is the name that StateFile has in commit 021041bf with the recommended gossip.state_file, or "". The operator may remove
	// that key in the same step as upgrading the container, and add it again for a rollback.
	FormerName string
}

// replaces reports whether id and other are the same edge or agent. They may mount the directory at different paths.
func (id Identity) replaces(other Identity) bool {
	name := filepath.Base(id.StateFile)
	sameFile := name == filepath.Base(other.StateFile) || name == other.FormerName
	commonAddress := slices.ContainsFunc(id.Addresses, func(addr string) bool { return slices.Contains(other.Addresses, addr) })
	return sameFile && commonAddress
}

func (id Identity) equal(other Identity) bool {
	return id.StateFile == other.StateFile && id.FormerName == other.FormerName && slices.Equal(id.Addresses, other.Addresses)
}
