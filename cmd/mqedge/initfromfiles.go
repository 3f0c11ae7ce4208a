package main

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/mqedge/mqedge/cmd/mqedge/extend"
	"github.com/mqedge/mqedge/configs"
)

// additions is the result of init --from.
type additions struct {
	outputs   []extend.Output
	keyFile   string   // The new gossip key, or "".
	services  []string // The gossip services that are new to the edge.
	hookFiles []string // The files to which --hooks has added the balancing of EMQX's hook calls.
}

func (a additions) names() (names []string) {
	for _, o := range a.outputs {
		names = append(names, o.Name)
	}
	if a.keyFile != "" {
		names = append(names, a.keyFile)
	}
	return names
}

// write creates all files or none.
func (a additions) write() error {
	var files []setupFile
	for _, o := range a.outputs {
		f := setupFile{o.Name, []byte(o.Content), 0o644}
		if o.Original != "" {
			f.mode = 0o600 // It may have secrets, and does not have the original's group yet.
		}
		files = append(files, f)
	}
	if a.keyFile != "" {
		files = append(files, setupFile{a.keyFile, []byte(newGossipKey()), 0o600})
	}
	written, err := createFiles(files)
	if err != nil {
		return err
	}
	for _, o := range a.outputs {
		_, problems := configs.Load(o.Name) // Only now, because the gossip key file must exist.
		err := problems.Err()
		if err == nil && o.Original != "" {
			err = copyPermissions(o.Original, o.Name)
		}
		if err != nil {
			return errors.Join(err, removeFiles(written))
		}
	}
	return nil
}

// copyPermissions lets the service read a copy if it can read the original, and lets nobody else.
func copyPermissions(original, copied string) error {
	info, err := os.Stat(original)
	if err != nil {
		return err
	}
	const unchanged = -1
	owner, mode := info.Sys().(*syscall.Stat_t), info.Mode().Perm()
	if err := os.Chown(copied, unchanged, int(owner.Gid)); err != nil {
		mode &^= 0o070 // The copy has another group.
	}
	if err := os.Chmod(copied, mode); err != nil {
		return err
	}
	if err := os.Chown(copied, int(owner.Uid), unchanged); !errors.Is(err, fs.ErrPermission) { // Only root can give a file away.
		return err
	}
	return nil
}
