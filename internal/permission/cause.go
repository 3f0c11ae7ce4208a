// Package permission finds the file or parent directory whose permissions keep a user from opening a file, so that an error message can say
// how to fix them.
package permission

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/mqedge/mqedge/internal/fileerror"
)

// Cause strips the operation and the path from the error of reading a file. If a permission is missing, it adds the remedy.
func Cause(name string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		if path, info := findObstacle(name); info != nil {
			text, command := obstacleToReading(path, info).Explain(self())
			return fmt.Errorf("permission denied: %s%s", text, command)
		}
	}
	return fileerror.Cause(err)
}

func obstacleToReading(path string, info fs.FileInfo) Obstacle {
	if info.IsDir() {
		return Obstacle{path, info, Search}
	}
	return Obstacle{path, info, Read}
}

// findObstacle returns the file or directory that denies this process access to path, or a nil FileInfo. It follows symlinks, because the
// directory may be above a link's target, as with certbot's live/ and archive/.
func findObstacle(path string) (string, fs.FileInfo) {
	for range 100 { // Symlinks may form a loop.
		info, err := os.Lstat(path)
		switch {
		case errors.Is(err, fs.ErrPermission) && filepath.Dir(path) != path:
			path = filepath.Dir(path)
		case err != nil:
			return "", nil
		case info.Mode()&fs.ModeSymlink == 0:
			return path, info
		default:
			to, err := os.Readlink(path)
			if err != nil {
				return "", nil
			}
			if !filepath.IsAbs(to) {
				to = filepath.Join(filepath.Dir(path), to)
			}
			path = to
		}
	}
	return "", nil
}
