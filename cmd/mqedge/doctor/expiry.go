package doctor

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
)

// readExpiries reads what expires in the TLS files. Loading the configuration has reported the files that cannot be read.
func (h *Host) readExpiries(c *configs.Config) {
	for _, l := range c.Listeners {
		t := l.TLS
		if t == nil {
			continue
		}
		for _, pair := range t.Certificates {
			h.readChain(pair.CertFile, false)
		}
		cas, _ := certs.ReadCertificates(t.ClientCAFile)
		if t.ClientAuth != "none" {
			h.addExpiries(certs.CAExpiries(t.ClientCAFile, cas, t.ClientExpiryGrace, false))
		}
		lists, _ := certs.ReadCRLs(t.ClientCRLFile, cas)
		h.addExpiries(certs.CRLExpiries(t.ClientCRLFile, lists, cas, t.ClientExpiryGrace))
	}
	for _, u := range c.Upstreams {
		if t := u.TLS; t != nil {
			h.readChain(t.CertFile, true)
			cas, _ := certs.ReadCertificates(t.CAFile)
			h.addExpiries(certs.CAExpiries(t.CAFile, cas, 0, true))
		}
	}
}

func (h *Host) readChain(file string, upstream bool) {
	if chain, err := certs.ReadCertificates(file); err == nil {
		h.addExpiries(certs.ChainExpiries(file, chain, upstream))
	}
}

func (h *Host) addExpiries(all certs.Expiries) {
	for _, e := range all.Relevant(h.Now) {
		if f := h.Files[e.File]; !slices.Contains(f.Expiries, e) { // Several listeners may use one file.
			f.Expiries = append(f.Expiries, e)
			h.Files[e.File] = f
		}
	}
}

// expiring returns the findings about a file that the configuration names with a key.
func expiring(key string, f File, now time.Time) (out []Finding) {
	for _, e := range f.Expiries {
		urgency, message, remedy := e.Check(now)
		if urgency == certs.Fine {
			continue
		}
		finding := Finding{Severity: Warning, What: key + ": " + message, Why: "To correct this, " + remedy + ". mqedge loads a changed file automatically."}
		if urgency == certs.Urgent {
			finding.Severity = Error
		}
		out = append(out, finding)
	}
	return out
}
