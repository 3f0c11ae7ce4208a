package acme

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Interim returns the file of a certificate that can serve until [Options.File] exists, or "". It is one of earlier settings that has not
// expired and is for some of the names. Otherwise adding a name would keep all clients out for as long as the order fails.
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

// rank is nil if a file cannot serve. The CA counts most, since clients may not trust another one, such as that of a first trial.
func (o Options) rank(file string) []int64 {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil
	}
	b, err := parseBundle(data)
	if err != nil {
		return nil
	}
	var sameAuthority, names int64
	for _, name := range o.Names {
		if b.check([]string{name}, time.Now()) == nil {
			names++
		}
	}
	if names == 0 {
		return nil
	}
	if u, err := url.Parse(o.Directory); err == nil && strings.HasPrefix(b.account(), "https://"+u.Host+"/") {
		sameAuthority = 1
	}
	return []int64{sameAuthority, names, b.ordered.UnixNano()}
}
