package main

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/mqedge/mqedge/cmd/mqedge/extend"
	"github.com/mqedge/mqedge/configs"
)

// unchangedID makes [os.Chown] keep the user or the group.
const unchangedID = -1

// additions is the result of init --from.
type additions struct {
	outputs   []extend.Output
	keyFile   string   // The new gossip key, or "".
	keyOwner  string   // The file whose owner gets the new key.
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
	if a.keyFile != "" {
		if err := copyOwner(a.keyOwner, a.keyFile); err != nil {
			return errors.Join(err, removeFiles(written))
		}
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
	owner, mode := info.Sys().(*syscall.Stat_t), info.Mode().Perm()
	if err := os.Chown(copied, unchangedID, int(owner.Gid)); err != nil {
		mode &^= 0o070 // The copy has another group.
	}
	if err := os.Chmod(copied, mode); err != nil {
		return err
	}
	return copyOwner(original, copied)
}

// copyOwner gives a file to the owner of another, such as the user of a container. It does nothing unless root runs it.
func copyOwner(from, to string) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	if err := os.Chown(to, int(info.Sys().(*syscall.Stat_t).Uid), unchangedID); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}
