package edge

import (
	"context"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
)

// useACME adds the ACME certificates. Listeners with the same names share one.
func (p *planner) useACME() error {
	for _, name := range slices.Sorted(maps.Keys(p.g.config.Listeners)) {
		t := p.g.config.Listeners[name].TLS
		if t == nil || t.ACME == nil {
			continue
		}
		o := acmeOptions(t.ACME, p.g.config.Challenges())
		if p.g.acmeCerts[o.File()] != nil {
			continue
		}
		c, err := component.Use(p.plan, component.Spec[*acme.Certificate]{
			Name: "acme." + o.File(), Settings: o,
			Stateless: "the account, the certificate and the recent orders are in state_dir, and an upgrade tries a failed order again as a reload does",
			Open: func(*acme.Certificate) (*acme.Certificate, error) {
				return acme.New(o, &p.acmeAnswers, p.peers, p.log), nil
			},
			Configure: (*acme.Certificate).Retry, // a reload tries again sooner
			Run:       func(ctx context.Context, c *acme.Certificate) { c.Run(ctx) },
		})
		if err != nil {
			return err
		}
		p.g.acmeCerts[o.File()] = c
	}
	return nil
}

// acmeOptions translates an acme section. answerable are the challenge types that the listeners can answer on port 80 or 443. If there are
// none, it assumes that those ports are forwarded to mqedge, and allows both types.
func acmeOptions(c *configs.ACME, answerable []string) acme.Options {
	o := acme.Options{
		Names: c.Names, Directory: c.Directory, CAFile: c.CAFile, Email: c.Email, AgreeTerms: c.AcceptTerms,
		KeyType: acme.KeyType(c.KeyType), StateDir: c.StateDir, Challenges: []string{c.Challenge},
	}
	if c.Challenge == "auto" {
		o.Challenges = answerable
	}
	if len(o.Challenges) == 0 {
		o.Challenges = []string{configs.TLSALPN01, configs.HTTP01}
	}
	if x := c.ExternalAccount; x != nil {
		o.KeyID, o.MACKey = x.KeyID, x.MACKey
	}
	return o
}

func (g *generation) listenersWith(file string) []string {
	out := []string{}
	for name, l := range g.config.Listeners {
		if l.TLS != nil && l.TLS.ACME != nil && acmeOptions(l.TLS.ACME, nil).File() == file {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}
