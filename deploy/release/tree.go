package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// tree is the content of files, by relative path. It has no owners, modes or times, so those of the host cannot get into a release.
type tree map[string][]byte

func readTree(dir string) (tree, error) {
	t := make(tree)
	err := filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			t[strings.TrimPrefix(file, filepath.Clean(dir)+"/")], err = os.ReadFile(file)
		}
		return err
	})
	return t, err
}

func (t tree) names() []string { return slices.Sorted(maps.Keys(t)) }

func (t tree) write(dir string) error {
	for name, data := range t {
		if err := os.MkdirAll(filepath.Join(dir, path.Dir(name)), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, mode(name)); err != nil {
			return err
		}
	}
	return nil
}

// tar has entries only for the given folders, so that unpacking it leaves the owners of others alone.
func (t tree) tar(date time.Time, folders ...tar.Header) ([]byte, error) {
	headers := slices.Clone(folders)
	for _, name := range t.names() {
		headers = append(headers, tar.Header{Name: name, Mode: int64(mode(name)), Size: int64(len(t[name]))})
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range headers {
		h.ModTime = date
		if err := w.WriteHeader(&h); err != nil {
			return nil, err
		}
		if _, err := w.Write(t[h.Name]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}

func (t tree) tarGz(date time.Time) ([]byte, error) {
	archive, err := t.tar(date)
	return compress(archive), err
}

func mode(name string) fs.FileMode {
	if name == programFile || name == "mqedge" {
		return 0o755
	}
	return 0o644
}

func compress(data []byte) []byte {
	var b bytes.Buffer // writes to it cannot fail
	w := gzip.NewWriter(&b)
	w.Write(data)
	w.Close()
	return b.Bytes()
}
