package doctor

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
)

// The side of the proxy on which a certificate is used.
const (
	forClients   = false
	forEndpoints = true
)

// readExpiries reads what expires in the TLS files. Loading the configuration has reported the files that cannot be read.
func (h *Host) readExpiries(c *configs.Config) {
	for _, l := range c.Listeners {
		t := l.TLS
		if t == nil {
			continue
		}
		for _, pair := range t.Certificates {
			h.readChain(pair.CertFile, forClients)
		}
		cas, _ := certs.ReadCertificates(t.ClientCAFile)
		if t.ClientAuth != "none" {
			h.addExpiries(certs.CAExpiries(t.ClientCAFile, cas, t.ClientExpiryGrace, forClients))
		}
		lists, _ := certs.ReadCRLs(t.ClientCRLFile, cas)
		h.addExpiries(certs.CRLExpiries(t.ClientCRLFile, lists, cas, t.ClientExpiryGrace))
	}
	for _, u := range c.Upstreams {
		if t := u.TLS; t != nil {
			h.readChain(t.CertFile, forEndpoints)
			cas, _ := certs.ReadCertificates(t.CAFile)
			h.addExpiries(certs.CAExpiries(t.CAFile, cas, 0, forEndpoints))
		}
	}
}

func (h *Host) readChain(file string, isForEndpoints bool) {
	if chain, err := certs.ReadCertificates(file); err == nil {
		h.addExpiries(certs.ChainExpiries(file, chain, isForEndpoints))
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

// expiryFindings reports what expires soon, or has expired, in the file of a configuration key.
func expiryFindings(key string, f File, now time.Time) (out []Finding) {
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
