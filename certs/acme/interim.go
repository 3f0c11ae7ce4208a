package acme

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Interim returns the file of an older certificate to use until [Options.File] exists, or "" if none is needed or suitable.
//
// A change of the settings, such as an added name, needs a new certificate. All clients would be locked out until its order succeeds. So
// Interim looks in the state directory for an unexpired certificate that covers some of the names.
func (o Options) Interim() (file string) {
	if _, err := os.Stat(o.File()); err == nil {
		return ""
	}
	entries, _ := os.ReadDir(o.StateDir) // the order reports what is wrong with the directory
	var best []int64
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".pem" {
			continue
		}
		path := filepath.Join(o.StateDir, entry.Name())
		if rank := o.rank(path); slices.Compare(rank, best) > 0 {
			file, best = path, rank
		}
	}
	return file
}

// rank scores a file as an interim certificate, or returns nil if it cannot serve. Scores compare element by element: same CA, number of
// covered names, order time. The CA comes first because clients may not trust another CA, such as a staging CA from a first trial.
func (o Options) rank(file string) []int64 {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil
	}
	b, err := parseBundle(data)
	if err != nil {
		return nil
	}
	var sameCA, coveredNames int64
	for _, name := range o.Names {
		if b.check([]string{name}, time.Now()) == nil {
			coveredNames++
		}
	}
	if coveredNames == 0 {
		return nil
	}
	if u, err := url.Parse(o.Directory); err == nil && strings.HasPrefix(b.account(), "https://"+u.Host+"/") {
		sameCA = 1
	}
	return []int64{sameCA, coveredNames, b.ordered.UnixNano()}
}
