package filecache

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"

	"github.com/mqedge/mqedge/internal/fileerror"
)

// Version identifies the content of a file. The modification time would not do: tools preserve it, or rewrite files without a change.
type Version struct {
	Size   int64             `json:"size"`
	Digest [sha256.Size]byte `json:"digest"`
}

// Source is the open file that [Load] passes to a [Parser]. The parser calls Reserve, and then reads the content with ReadAt.
type Source struct {
	Version

	file     *os.File
	cache    *Cache
	reserved int64
	err      error // A failed read or reservation. The content is not at fault, so the result is not cached.
}

// VersionOf returns the version of a file with this content.
func VersionOf(data []byte) Version { return Version{int64(len(data)), sha256.Sum256(data)} }

// Begins reports whether the content that v identifies is a prefix of the named file.
func (v Version) Begins(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	prefix, err := versionOf(f, v.Size)
	return err == nil && prefix == v
}

// versionOf hashes the first size bytes of f. Bytes that are appended meanwhile belong to the next version.
func versionOf(f *os.File, size int64) (Version, error) {
	hash := sha256.New()
	n, err := io.Copy(hash, io.LimitReader(io.NewSectionReader(f, 0, size), size)) // The limit keeps the buffer small for small files.
	if err != nil {
		return Version{}, unreadable(f, err)
	}
	return Version{n, [sha256.Size]byte(hash.Sum(nil))}, nil
}

// ReadAt implements [io.ReaderAt].
func (s *Source) ReadAt(p []byte, offset int64) (int, error) {
	n, err := s.file.ReadAt(p, offset)
	if err != nil && err != io.EOF {
		s.err = unreadable(s.file, err)
	}
	return n, err
}

// Reserve charges n bytes to the process's memory budget. n is the peak that parsing needs, including its result. If the bytes are not
// free, Reserve fails, and the parser must return at once.
func (s *Source) Reserve(n int64) error {
	s.reserved += n
	if err := s.cache.reserve(n); err != nil {
		s.err = fmt.Errorf("reading %s is %w", s.file.Name(), err)
	}
	return s.err
}

func unreadable(f *os.File, err error) error {
	return fmt.Errorf("cannot read %s: %w", f.Name(), fileerror.Cause(err))
}
