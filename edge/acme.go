package edge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
)

// useACME adds the certificates that an authority issues. Listeners with the same names share one.
func (e *Edge) useACME(plan *component.Plan, g *generation) error {
	for _, name := range slices.Sorted(maps.Keys(g.config.Listeners)) {
		t := g.config.Listeners[name].TLS
		if t == nil || t.ACME == nil {
			continue
		}
		o := acmeOptions(t.ACME, g.config.Challenges())
		if g.automatic[o.File()] != nil {
			continue
		}
		c, err := component.Use(plan, component.Spec[*acme.Certificate]{
			Name: "acme." + o.File(), Settings: o,
			Stateless: "the account, the certificate and the recent orders are in state_dir, and an upgrade tries a failed order again as a reload does",
			Open: func(*acme.Certificate) (*acme.Certificate, error) {
				return acme.New(o, &e.answers, e.cluster, e.log), nil
			},
			Configure: (*acme.Certificate).Retry, // a reload tries again sooner
			Run:       func(ctx context.Context, c *acme.Certificate) { c.Run(ctx) },
		})
		if err != nil {
			return err
		}
		g.automatic[o.File()] = c
	}
	return nil
}

// acmeOptions translates a section. served are the challenges that the listeners can answer. If there are none, ports are forwarded, and any can come.
func acmeOptions(c *configs.ACME, served []string) acme.Options {
	o := acme.Options{
		Names: c.Names, Directory: c.Directory, CAFile: c.CAFile, Email: c.Email, AgreeTerms: c.AcceptTerms,
		KeyType: acme.KeyType(c.KeyType), StateDir: c.StateDir, Challenges: []string{c.Challenge},
	}
	if c.Challenge == "auto" {
		o.Challenges = served
	}
	if len(o.Challenges) == 0 {
		o.Challenges = []string{configs.TLSALPN01, configs.HTTP01}
	}
	if x := c.ExternalAccount; x != nil {
		o.KeyID, o.MACKey = x.KeyID, x.MACKey
	}
	return o
}

// automatic returns the status of the certificates that an authority issues, in the order of their files.
func (e *Edge) automatic() []acme.Status {
	g := e.current.Load()
	var out []acme.Status
	for _, file := range slices.Sorted(maps.Keys(g.automatic)) {
		out = append(out, g.automatic[file].Status())
	}
	return out
}

// describeACME adds what is known of the orders of certificates, also of those that do not exist yet.
func (e *Edge) describeACME(all []admin.Certificate) []admin.Certificate {
	for _, s := range e.automatic() {
		i := slices.IndexFunc(all, func(c admin.Certificate) bool { return c.CertFile == s.File })
		if i < 0 {
			i = len(all)
			all = append(all, admin.Certificate{
				CertificateStatus: certs.CertificateStatus{CertFile: s.File, Names: s.Names}, Listeners: e.listenersWith(s.File),
				Error: "there is no certificate yet: " + cmp.Or(s.Error, "the CA has not issued it"),
			})
		} else if s.Error != "" {
			all[i].Error = "not renewed: " + s.Error
		}
		if wait := time.Until(s.NextTry); s.Error != "" && wait > 0 {
			all[i].Error += "; next attempt in " + wait.Round(time.Second).String()
		}
		all[i].ACME = &s
	}
	return all
}

func (e *Edge) listenersWith(file string) []string {
	out := []string{}
	for name, l := range e.current.Load().config.Listeners {
		if l.TLS != nil && l.TLS.ACME != nil && acmeOptions(l.TLS.ACME, nil).File() == file {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}
