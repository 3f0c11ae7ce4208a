package nginx

import (
	"bytes"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
)

// partHead is the line that `nginx -T` prints above each file.
var partHead = regexp.MustCompile(`(?m)^# configuration file (.+):\r?\n`)

// dump is what `nginx -T` prints: all files of a configuration, by path.
type dump map[string][]byte

// readDump returns the files in data and the path of the first, the main one; nil if that is no such dump.
func readDump(data []byte) (d dump, main string) {
	heads := partHead.FindAllSubmatchIndex(data, -1)
	if len(heads) == 0 || !onlyMessages(data[:heads[0][0]]) {
		return nil, ""
	}
	d = dump{}
	for i, head := range heads {
		end := len(data)
		if i+1 < len(heads) {
			end = heads[i+1][0]
		}
		path := filepath.Clean(string(data[head[2]:head[3]]))
		if i == 0 {
			main = path
		}
		d[path] = data[head[1]:end]
	}
	return d, main
}

// onlyMessages reports whether text has nothing but what nginx prints on stderr, such as "nginx: configuration file … test is successful".
func onlyMessages(text []byte) bool {
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) > 0 && !bytes.HasPrefix(line, []byte("nginx: ")) {
			return false
		}
	}
	return true
}

func (d dump) read(path string) ([]byte, error) {
	if data, there := d[filepath.Clean(path)]; there {
		return data, nil
	}
	return nil, fs.ErrNotExist
}

func (d dump) glob(pattern string) (found []string, err error) {
	pattern = filepath.Clean(pattern)
	for _, path := range slices.Sorted(maps.Keys(d)) { // nginx reads files in this order
		if ok, err := filepath.Match(pattern, path); err != nil {
			return nil, err
		} else if ok {
			found = append(found, path)
		}
	}
	return found, nil
}
