package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/configs"
)

// automaticFile is the file of a certificate that an authority issues.
type automaticFile struct{ key, host, path string }

func automaticFiles(c *configs.Config) (files []automaticFile) {
	if c == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		if t := c.Listeners[name].TLS; t != nil && t.ACME != nil {
			o := acme.Options{Names: t.ACME.Names, Directory: t.ACME.Directory, KeyType: acme.KeyType(t.ACME.KeyType), StateDir: t.ACME.StateDir}
			files = append(files, automaticFile{"listeners." + name + ".tls.acme", o.Names[0], o.File()})
		}
	}
	return files
}

func hasAutomatic(s subject) bool { return len(automaticFiles(s.config)) > 0 }

// readAutomatic reads what is known of those certificates. It asks no authority.
func (h *Host) readAutomatic(c *configs.Config) {
	for _, a := range automaticFiles(c) {
		dir := filepath.Dir(a.path)
		for _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir; _, err = os.Stat(dir) {
			dir = filepath.Dir(dir) // mqedge makes the folder in the first one that exists
		}
		h.Folders[a.path] = readFolder(filepath.Join(dir, filepath.Base(a.path)))
		if chain, err := certs.ReadCertificates(a.path); err == nil {
			h.Files[a.path] = File{Begins: chain[0].NotBefore, Expires: chain[0].NotAfter}
		}
	}
}

// automatic checks certificates that an authority issues.
func automatic(s subject) []Finding {
	var out []Finding
	for _, a := range automaticFiles(s.config) {
		dir := filepath.Dir(a.path)
		if err := s.host.Folders[a.path].Err; err != nil {
			out = append(out, Finding{
				Severity: Error, What: fmt.Sprintf("%s: the state directory %s cannot be written: %v", a.key, dir, err),
				Why: "No certificate can be obtained until mqedge's user can write to this directory.", Commands: []string{"install -d -o mqedge -m 700 " + quoted(dir)},
			})
			continue
		}
		f, known := s.host.Files[a.path]
		left, life := f.Expires.Sub(s.host.Now), f.Expires.Sub(f.Begins)
		switch {
		case !known:
			out = append(out, Finding{
				Severity: Note, What: fmt.Sprintf("%s: there is no certificate for %s yet", a.key, a.host),
				Why: "mqedge orders the certificate when it starts. Until it is issued, clients cannot connect with TLS. If that takes longer than a minute, mqedge status shows the reason.", Commands: []string{"mqedge status"},
			})
		case left < life/6: // it should have been renewed when a third was left
			severity, what := Warning, "expires on "
			if left <= 0 {
				severity, what = Error, "expired on "
			}
			out = append(out, Finding{
				Severity: severity, What: fmt.Sprintf("%s: the certificate for %s %s%s, and was not renewed", a.key, a.host, what, f.Expires.UTC().Format(time.DateOnly)),
				Why: "If mqedge is running, mqedge status shows the reason.", Commands: []string{"mqedge status"},
			})
		}
	}
	return out
}
