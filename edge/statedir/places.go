package statedir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// place is a directory that may have the state files.
type place struct {
	dir    string
	name   string // The name that the files get there, unless a different process has it.
	create bool   // The directory is created if it is missing.
}

// places returns the possible directories, the best first. explicit are the files that the configuration names.
func (d *Directory) places(explicit Files) (all []place) {
	add := func(p place) {
		if !filepath.IsAbs(p.dir) {
			return
		}
		p.dir = resolved(p.dir)
		if !slices.ContainsFunc(all, func(known place) bool { return known.dir == p.dir }) {
			all = append(all, p)
		}
	}
	addBeside := func(file, name string) {
		if dir := filepath.Dir(file); !isPublic(dir) && !isVirtual(dir) {
			add(place{dir: dir, name: name})
		}
	}
	name := filepath.Base(d.o.ConfigFile)
	add(place{dir: d.o.Required, name: name})
	add(place{dir: d.o.Image, name: name})
	target := resolved(d.o.ConfigFile) // A link and its target lead to the same files.
	addBeside(target, filepath.Base(target))
	addBeside(d.o.ConfigFile, name)
	add(place{dir: userDirectory(), name: name, create: true})
	for _, file := range explicit.Paths() {
		addBeside(file, name)
	}
	return all
}

// userDirectory returns mqedge's directory according to the XDG Base Directory Specification, or "" if the user has no home.
func userDirectory() string {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "mqedge")
	}
	// A missing home, such as /nonexistent, is not for mqedge to create.
	if home, err := os.UserHomeDir(); err == nil && exists(home) {
		return filepath.Join(home, ".local", "state", "mqedge")
	}
	return ""
}

// isPublic reports whether dir is like /tmp. Any user could put a state file there, and so choose the endpoints that get the devices.
func isPublic(dir string) bool {
	const writableByOthers = 0o002
	info, err := os.Stat(dir)
	return err == nil && info.Mode()&fs.ModeSticky != 0 && info.Mode()&writableByOthers != 0
}

// isVirtual reports whether dir belongs to the kernel, as it does for a configuration from a pipe, such as /dev/stdin or /dev/fd/63.
func isVirtual(dir string) bool {
	return dir == "/dev" || dir == "/dev/fd" || strings.HasPrefix(dir, "/proc/")
}

// makeWritable creates the directory if that is allowed, and reports whether this process may create files in it.
func (p place) makeWritable() bool {
	if p.create && os.MkdirAll(p.dir, 0o700) != nil {
		return false
	}
	return unix.Access(p.dir, unix.W_OK|unix.X_OK) == nil
}

// resolved returns path without symbolic links, or unchanged if it does not exist.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
