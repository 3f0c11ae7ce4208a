package certs

import (
	"crypto/x509"
	"fmt"
	"io"

	"github.com/mqedge/mqedge/internal/filecache"
)

// The memory that parsing needs, as a multiple of the size of the file.
const (
	caCostFactor  = 8
	crlCostFactor = 3 // The text, the DER in it, and the serial numbers while they are sorted.
)

// LoadCAs is [ReadCertificates] through a cache, for a file that is large or used in many places. files may be nil. The result is shared,
// and must not be modified.
func LoadCAs(files *filecache.Cache, name string) ([]*x509.Certificate, error) {
	cas, err := loadAuthorities(files, name)
	if err != nil {
		return nil, err
	}
	return cas.certs, nil
}

// LoadCRLs is [ReadCRLs] through a cache, with the CAs of caFile. The result is shared, and must not be modified. If caFile cannot be
// loaded, LoadCRLs only checks that the CRLs can be parsed, and returns no lists.
func LoadCRLs(files *filecache.Cache, name, caFile string) ([]CRLStatus, error) {
	cas, err := loadAuthorities(files, caFile)
	if err != nil {
		return loadFile(files, filecache.Key{File: name, Format: "CRLs without CAs"}, "", crlCostFactor, func(f file) ([]CRLStatus, error) {
			_, err := f.crls()
			return nil, err
		})
	}
	r, err := loadRevocations(files, name, cas)
	if err != nil {
		return nil, err
	}
	return r.lists, nil
}

func loadAuthorities(files *filecache.Cache, name string) (*authorities, error) {
	return loadFile(files, filecache.Key{File: name, Format: "CAs"}, "", caCostFactor, file.authorities)
}

func loadRevocations(files *filecache.Cache, name string, cas *authorities) (*revocations, error) {
	key := filecache.Key{File: name, Format: "CRLs of " + cas.file}
	return loadFile(files, key, string(cas.digest()), crlCostFactor, func(f file) (*revocations, error) { return f.revocations(cas.certs) })
}

// loadFile parses a file, or returns the cached result if neither the file nor depends has changed. It first reserves memory for parsing.
func loadFile[T any](files *filecache.Cache, key filecache.Key, depends string, costFactor int64, parse func(file) (T, error)) (T, error) {
	return filecache.Load(files, key, filecache.Parser[T]{Open: openFile, Depends: depends, Parse: func(s *filecache.Source) (none T, err error) {
		if err := s.Reserve(costFactor * s.Size); err != nil {
			return none, err
		}
		data := make([]byte, s.Size)
		if _, err := io.ReadFull(io.NewSectionReader(s, 0, s.Size), data); err != nil {
			return none, fmt.Errorf("cannot read %s: %w", key.File, err)
		}
		return parse(file{key.File, data})
	}})
}
