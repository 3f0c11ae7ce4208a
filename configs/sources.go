package configs

import (
	"slices"

	"github.com/mqedge/mqedge/discovery"
)

// Sources lists every kind of source from which an upstream can get endpoints, apart from the static endpoints in the file. The list
// includes the kinds that this upstream does not use; their Query is empty. If two sources report the same address, the earlier source
// takes precedence.
//
// Do not change the form of a Query that has been released. State files contain hashes of the names and queries, by which mqedge recognises
// an upstream that the operator has renamed.
func (u *Upstream) Sources() []discovery.SourceConfig {
	return []discovery.SourceConfig{
		{Name: "kubernetes", Query: u.Kubernetes.query(), Registry: true},
		{Name: "dns", Query: u.DNS.query(), Registry: true},
		{Name: "gossip", Query: u.Gossip},
	}
}

// Discovers reports whether the upstream can have endpoints that the file does not list.
func (u *Upstream) Discovers() bool {
	return slices.ContainsFunc(u.Sources(), discovery.SourceConfig.InUse)
}

// UsesRegistry reports whether the upstream gets endpoints from a service registry, such as the DNS or Kubernetes.
func (u *Upstream) UsesRegistry() bool {
	return slices.ContainsFunc(u.Sources(), func(s discovery.SourceConfig) bool { return s.Registry && s.InUse() })
}

func (k *Kubernetes) query() string {
	if k == nil {
		return ""
	}
	return k.Namespace + "/" + k.Service + ":" + k.Port
}

func (d *DNS) query() string {
	if d == nil {
		return ""
	}
	return d.Name
}
