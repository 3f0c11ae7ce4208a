package discovery

import (
	"context"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// Source finds the endpoints of an upstream.
type Source interface {
	// Run calls report with all endpoints whenever they change, until ctx ends. Calls of report must not overlap.
	//
	// previous is the last report of this kind of source before a reload or an upgrade, if there was one. It stays in use until the first
	// call, so a source that cannot reach its server should not report at all. The query may have changed since, so a source
	// must check [Report.IsFor] before it treats those endpoints as its own results.
	Run(ctx context.Context, previous Report, report func(Report))
}

// SourceConfig is what the configuration of an upstream says about one kind of source.
type SourceConfig struct {
	Name  string // The key of the source in the upstream, such as "dns".
	Query string // What the source is to look up, such as a DNS name. It is empty if the upstream does not use the source.

	// Registry is set if the source queries a service registry that an orchestrator maintains, as with the DNS and Kubernetes. With
	// gossip, each host speaks only for itself.
	Registry bool
}

// InUse reports whether the upstream uses the source.
func (c SourceConfig) InUse() bool { return c.Query != "" }

// Report has all endpoints that a source knows. Its slices and its map are shared, and must not be changed once it has been reported.
type Report struct {
	Query   string              `json:"query,omitempty"`   // What the source has looked up. Only [Report.IsFor] needs it.
	Ready   []balancer.Endpoint `json:"ready,omitempty"`   // The endpoints for the pool.
	Unready []balancer.Endpoint `json:"unready,omitempty"` // The endpoints that exist, but must get no new clients.

	// Statuses has what else the source knows, by address. Each unready endpoint should have one, and so may a withdrawn endpoint that is
	// in neither list.
	Statuses map[string]Status `json:"statuses,omitempty"`
}

// IsFor reports whether the endpoints may be the result of a query. A report without a query matches any, because older versions of mqedge
// do not include it in the handover state.
func (r Report) IsFor(query string) bool { return r.Query == "" || r.Query == query }

// HasSameEndpoints reports whether two reports have the same ready and unready endpoints.
func (r Report) HasSameEndpoints(other Report) bool {
	return slices.Equal(r.Ready, other.Ready) && slices.Equal(r.Unready, other.Unready)
}

// Status is what a source says about one endpoint.
type Status struct {
	Presence Presence `json:"presence,omitempty"`
	UID      string   `json:"uid,omitempty"` // It tells a pod from a later one with the same address and name. It may be empty.

	// These two apply only while the endpoint is absent from the pool.
	Absence string `json:"absence,omitempty"` // It tells an operator why.
	Failing bool   `json:"failing,omitempty"` // The endpoint should serve, so its absence is a problem.
}

// Presence says whether the clients that an endpoint already has should stay.
type Presence uint8

// Withdrawn does not last. It becomes Unknown after a minute with gossip, and when the pod is gone with Kubernetes.
const (
	Unknown   Presence = iota // No source reports a presence for the endpoint. The DNS never reports one.
	Announced                 // The endpoint exists, even if it is unready.
	Withdrawn                 // The endpoint is being removed, like a terminating pod, so its clients should leave.
)
