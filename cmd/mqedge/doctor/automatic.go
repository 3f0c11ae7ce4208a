package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/shellword"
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
		h.readChain(a.path, false)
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
				Why: "No certificate can be obtained until mqedge's user can write to this directory.", Commands: []string{"install -d -o mqedge -m 700 " + shellword.Path(dir)},
			})
			continue
		}
		f, known := s.host.Files[a.path]
		if !known {
			out = append(out, Finding{
				Severity: Note, What: fmt.Sprintf("%s: there is no certificate for %s yet", a.key, a.host),
				Why: "mqedge orders the certificate when it starts. Until it is issued, clients cannot connect with TLS. If that takes longer than a minute, mqedge status shows the reason.", Commands: []string{"mqedge status"},
			})
		}
		for _, finding := range expiring(a.key, f, s.host.Now) {
			finding.Why, finding.Commands = "mqedge has not renewed the certificate. If it is running, mqedge status shows the reason.", []string{"mqedge status"}
			out = append(out, finding)
		}
	}
	return out
}
