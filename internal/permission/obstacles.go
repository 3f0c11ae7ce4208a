package permission

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Right is a permission, with its value in access(2).
type Right uint32

const (
	Search Right = 1 << iota // Reaching the entries of a directory.
	Write
	Read
)

// String returns the letters of chmod.
func (r Right) String() string {
	return [...]string{"", "x", "w", "wx", "r", "rx", "rw", "rwx"}[r]
}

// Obstacle is a file or directory for which an account lacks a right.
type Obstacle struct {
	Path  string
	Info  fs.FileInfo
	Lacks Right
}

// Obstacles returns everything that keeps the account from using an existing path, the outermost directory first. The kernel decides, so
// ACLs count. The result is empty unless the caller is root on Linux.
func (a Account) Obstacles(path string, right Right) []Obstacle {
	target, err := filepath.EvalSymlinks(path)
	if err != nil || a.WritesAll {
		return nil
	}
	var found []Obstacle
	check := func(path string, right Right) {
		if a.ReadsAll && right&Write == 0 {
			return
		}
		if info, err := os.Stat(path); err == nil && a.lacks(path, right) {
			found = append(found, Obstacle{path, info, right})
		}
	}
	// A symlink's target may have other parents, as with certbot's live/ and archive/.
	dirs := append(parents(path), parents(target)...)
	slices.Sort(dirs)
	for _, dir := range slices.Compact(dirs) {
		check(dir, Search)
	}
	check(target, right)
	return found
}

// parents returns the real paths of the directories above a path.
func parents(path string) (dirs []string) {
	for path != filepath.Dir(path) {
		path = filepath.Dir(path)
		if dir, err := filepath.EvalSymlinks(path); err == nil {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
