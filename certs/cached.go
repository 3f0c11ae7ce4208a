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

// LoadCAs is [ReadCertificates] through a cache, for a file that is large or used in many places. cache may be nil. The result is shared,
// and must not be modified.
func LoadCAs(cache *filecache.Cache, name string) ([]*x509.Certificate, error) {
	cas, err := loadAuthorities(cache, name)
	if err != nil {
		return nil, err
	}
	return cas.certs, nil
}

// LoadCRLs is [ReadCRLs] through a cache, with the CAs of caFile. The result is shared, and must not be modified. If caFile cannot be
// loaded, LoadCRLs only checks that the CRLs can be parsed, and returns no lists.
func LoadCRLs(cache *filecache.Cache, name, caFile string) ([]CRLStatus, error) {
	cas, err := loadAuthorities(cache, caFile)
	if err != nil {
		return loadFile(cache, filecache.Key{File: name, Format: "CRLs without CAs"}, "", crlCostFactor, func(f file) ([]CRLStatus, error) {
			_, err := f.crls()
			return nil, err
		})
	}
	r, err := loadRevocations(cache, name, cas)
	if err != nil {
		return nil, err
	}
	return r.lists, nil
}

func loadAuthorities(cache *filecache.Cache, name string) (*authorities, error) {
	return loadFile(cache, filecache.Key{File: name, Format: "CAs"}, "", caCostFactor, file.authorities)
}

func loadRevocations(cache *filecache.Cache, name string, cas *authorities) (*revocations, error) {
	key := filecache.Key{File: name, Format: "CRLs of " + cas.file}
	return loadFile(cache, key, string(cas.digest()), crlCostFactor, func(f file) (*revocations, error) { return f.revocations(cas.certs) })
}

// loadFile parses a file, or returns the cached result. dependency identifies any other input of parse, such as the CAs of a CRL, so that
// the file is parsed again when that input changes. Memory for parsing is reserved first.
func loadFile[T any](cache *filecache.Cache, key filecache.Key, dependency string, costFactor int64, parse func(file) (T, error)) (T, error) {
	return filecache.Load(cache, key, filecache.Parser[T]{Open: openFile, Depends: dependency, Parse: func(s *filecache.Source) (none T, err error) {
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
