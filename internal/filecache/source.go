package filecache

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"

	"github.com/mqedge/mqedge/internal/fileerror"
)

// Version identifies the content of a file. The time of its modification would not: tools preserve it, and rewrite files without a change.
type Version struct {
	Size   int64             `json:"size"`
	Digest [sha256.Size]byte `json:"digest"`
}

// Source is the content of a file while it is parsed.
type Source struct {
	Version

	file     *os.File
	cache    *Cache
	reserved int64
	failed   error // It is no fault of the content, so the result is not kept.
}

// VersionOf returns the version of a file with this content.
func VersionOf(data []byte) Version { return Version{int64(len(data)), sha256.Sum256(data)} }

// Begins reports whether the file with this name begins with the content that v identifies.
func (v Version) Begins(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	prefix, err := versionOf(f, v.Size)
	return err == nil && prefix == v
}

// versionOf returns the version of at most size bytes. What is appended meanwhile belongs to the next version.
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
		s.failed = unreadable(s.file, err)
	}
	return n, err
}

// Reserve charges the maximum memory that parsing needs, including its result. After an error, the parser must return at once.
func (s *Source) Reserve(n int64) error {
	s.reserved += n
	if err := s.cache.reserve(n); err != nil {
		s.failed = fmt.Errorf("reading %s is %w", s.file.Name(), err)
	}
	return s.failed
}

func unreadable(f *os.File, err error) error {
	return fmt.Errorf("cannot read %s: %w", f.Name(), fileerror.Cause(err))
}
