package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
)

// readClientUsages reads whether the upstreams' client certificates allow the extended key usage clientAuth.
func (h *Host) readClientUsages(c *configs.Config) {
	for _, u := range c.Upstreams {
		if u.TLS == nil {
			continue
		}
		file := u.TLS.CertFile
		if chain, err := certs.ReadCertificates(file); err == nil {
			f := h.Files[file]
			f.ClientUsage = certs.CheckClientUsage(file, chain)
			h.Files[file] = f
		}
	}
}

// clientUsages warns of client certificates that lack clientAuth. It reports by upstream and not by file, because a listener may rightly
// use the same file.
func clientUsages(c *configs.Config, h *Host) (out []Finding) {
	if c == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		t := c.Upstreams[name].TLS
		if t == nil {
			continue
		}
		if err := h.Files[t.CertFile].ClientUsage; err != nil {
			out = append(out, Finding{Severity: Warning, What: fmt.Sprintf("upstreams.%s.tls.cert_file: %v", name, err)})
		}
	}
	return out
}
