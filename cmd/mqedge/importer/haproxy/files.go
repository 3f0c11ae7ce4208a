package haproxy

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/fileerror"
	"github.com/mqedge/mqedge/internal/textfile"
)

// listFiles returns the files that HAProxy reads if it gets each path with -f, in its order. There is at least one.
func listFiles(paths []string) (files []string, err error) {
	for _, path := range paths {
		if info, err := os.Stat(path); err != nil || !info.IsDir() {
			files = append(files, path) // Reading it reports the error.
			continue
		}
		found, err := listDirectory(path)
		if err != nil {
			return nil, err
		}
		files = append(files, found...)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s: %w: HAProxy reads only the files of a directory whose names end in .cfg, and there are none",
			strings.Join(paths, ", "), convert.ErrNothing)
	}
	return files, nil
}

// listDirectory returns the files of a directory that end in .cfg and are not hidden, sorted by name.
func listDirectory(dir string) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("%s: cannot read the directory: %w", dir, fileerror.Cause(err))
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") || !strings.HasSuffix(e.Name(), ".cfg") {
			continue
		}
		file := filepath.Join(dir, e.Name())
		if info, err := os.Stat(file); err != nil || info.Mode().IsRegular() { // A broken link may have had rules, so it is an error later.
			files = append(files, file)
		}
	}
	return files, nil
}

// checkDefaultPath adds a risk if HAProxy looks for lists and certificates next to each file, and these are in several directories.
func (im *importer) checkDefaultPath(files []string) {
	elsewhere := func(file string) bool { return filepath.Dir(file) != filepath.Dir(files[0]) }
	if !slices.ContainsFunc(files, elsewhere) {
		return
	}
	for _, l := range im.global.ownLines("default-path", "config") {
		l.addRisk("the importer resolves all relative paths from the directory of the first file, so it may read other lists and " +
			"certificates than HAProxy: write absolute paths, and remove this line")
	}
}

func contents(file string) ([]byte, error) {
	data, err := rawContents(file, maxSize)
	return convert.Text(data), err
}

func rawContents(file string, limit int64) ([]byte, error) {
	data, err := textfile.ReadAtMost(file, limit)
	if err != nil {
		return nil, fmt.Errorf("%s: cannot read the file: %w", file, fileerror.Cause(err))
	}
	return data, nil
}

// fileContent is the result of reading a file.
type fileContent struct {
	data []byte
	err  error
}

// readList returns the content of an address list or a map. It reads each file once, although the rules are parsed many times, because a
// second read of a pipe would look like an empty list.
func (im *importer) readList(name string) ([]byte, error) {
	content, known := im.lists[name]
	if !known {
		content.data, content.err = rawContents(im.File(name), maxSize)
		im.lists[name] = content
	}
	return content.data, content.err
}
