package discovery

import (
	"context"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// Source is one way to find the endpoints of an upstream, such as DNS or the Kubernetes API.
type Source interface {
	// Run calls report with the complete list of endpoints whenever that list changes, until ctx ends. Calls of report must not overlap.
	//
	// previous is the last report that this kind of source made before a reload or an upgrade, or the zero value. Its endpoints stay in use
	// until Run first calls report. So a source that cannot reach its server should not report at all, because an empty report would
	// remove working endpoints.
	//
	// The reload may have changed the query, for example to another DNS name. So a source must check [Report.IsFor] before it treats the
	// previous endpoints as its own results.
	Run(ctx context.Context, previous Report, report func(Report))
}

// SourceConfig is what the configuration of an upstream says about one kind of source.
type SourceConfig struct {
	Name  string // The key of the source in the upstream, such as "dns".
	Query string // What the source is to look up, such as a DNS name. It is empty if the upstream does not use the source.

	// Registry is set if the source queries a service registry that an orchestrator maintains, as with DNS and Kubernetes. A change there
	// may be one step of a rollout, so automatic rebalancing waits for further changes. With gossip, each host speaks only for itself.
	Registry bool
}

// InUse reports whether the upstream uses the source.
func (c SourceConfig) InUse() bool { return c.Query != "" }

// Report is the complete list of the endpoints that a source knows. The receiver shares its slices and its map, so the source must not
// change them after it has reported them.
type Report struct {
	Query   string              `json:"query,omitempty"`   // What the source has looked up, for [Report.IsFor].
	Ready   []balancer.Endpoint `json:"ready,omitempty"`   // The endpoints for the pool.
	Unready []balancer.Endpoint `json:"unready,omitempty"` // The endpoints that exist, but must get no new clients.

	// Statuses has further details of the endpoints, by address. Each unready endpoint should have a status. A withdrawn endpoint may have
	// a status although it is in neither list.
	Statuses map[string]Status `json:"statuses,omitempty"`
}

// IsFor reports whether the report is the result of the given query.
func (r Report) IsFor(query string) bool { return r.Query == query }

// HasSameEndpoints reports whether two reports have the same ready and unready endpoints.
func (r Report) HasSameEndpoints(other Report) bool {
	return slices.Equal(r.Ready, other.Ready) && slices.Equal(r.Unready, other.Unready)
}

// Status is what a source says about one endpoint.
type Status struct {
	Presence Presence `json:"presence,omitempty"`
	UID      string   `json:"uid,omitempty"` // Tells a pod from its successor with the same address and name. It may be empty.

	// Absence and Failing apply only while the endpoint is absent from the pool.
	Absence string `json:"absence,omitempty"` // Why the endpoint is absent, in words for an operator.
	Failing bool   `json:"failing,omitempty"` // The endpoint should serve, so its absence is a problem.
}

// Presence says whether an endpoint still exists according to its source, and so whether the endpoint's connected clients should stay.
type Presence uint8

// An endpoint is Withdrawn only for a while. It becomes Unknown after a minute with gossip, and when the pod is gone with Kubernetes.
const (
	Unknown   Presence = iota // No source reports a presence for the endpoint. The DNS never reports one.
	Announced                 // The endpoint exists, even if it is unready.
	Withdrawn                 // The endpoint is being removed, like a terminating pod, so its clients should leave.
)
