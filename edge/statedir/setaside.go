package statedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// asideSuffix ends the name of a state file that is no longer used.
const asideSuffix = ".old"

// SetAside renames the default state files beside a configuration file that has just been created, and returns their new names. They
// belong to an earlier file of that name, whose drains and endpoints must not apply to the new nodes. The files of a running process stay.
func SetAside(configFile string) (renamed []string, err error) {
	defer lockDirectory(filepath.Dir(configFile))()
	earlier, found := readEntry(configFile)
	if !found || earlier.running {
		return nil, nil
	}
	for _, path := range earlier.Files.Paths() {
		name := filepath.Base(path)
		if isDefault := strings.HasPrefix(name, filepath.Base(configFile)+"."); !isDefault {
			continue
		}
		file := filepath.Join(filepath.Dir(configFile), name) // The directory may be a copy of the one in path.
		switch err := os.Rename(file, file+asideSuffix); {
		case err == nil:
			renamed = append(renamed, file+asideSuffix)
		case !errors.Is(err, fs.ErrNotExist):
			return renamed, err
		}
	}
	return renamed, nil
}
