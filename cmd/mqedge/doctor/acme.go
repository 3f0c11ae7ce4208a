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

// acmeFile is the file of a certificate that mqedge obtains through ACME.
type acmeFile struct{ key, host, path string }

func acmeFiles(c *configs.Config) (files []acmeFile) {
	if c == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		if t := c.Listeners[name].TLS; t != nil && t.ACME != nil {
			o := acme.Options{Names: t.ACME.Names, Directory: t.ACME.Directory, KeyType: acme.KeyType(t.ACME.KeyType), StateDir: t.ACME.StateDir}
			files = append(files, acmeFile{key: "listeners." + name + ".tls.acme", host: o.Names[0], path: o.File()})
		}
	}
	return files
}

func usesACME(s subject) bool { return len(acmeFiles(s.config)) > 0 }

// readACMEFiles reads the stored ACME certificates, and tests whether their directories are writable. It does not contact the CA.
func (h *Host) readACMEFiles(c *configs.Config) {
	for _, a := range acmeFiles(c) {
		// mqedge creates a missing directory, so the nearest existing parent must be writable.
		dir := filepath.Dir(a.path)
		for _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir; _, err = os.Stat(dir) {
			dir = filepath.Dir(dir)
		}
		h.Folders[a.path] = inspectDirectoryOf(filepath.Join(dir, filepath.Base(a.path)))
		h.readChain(a.path, forClients)
	}
}

// acmeCertificates finds ACME certificates that cannot be stored, are missing, or were not renewed in time.
func acmeCertificates(s subject) []Finding {
	var out []Finding
	for _, a := range acmeFiles(s.config) {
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
		for _, finding := range expiryFindings(a.key, f, s.host.Now) {
			finding.Why, finding.Commands = "mqedge has not renewed the certificate. If it is running, mqedge status shows the reason.", []string{"mqedge status"}
			out = append(out, finding)
		}
	}
	return out
}
