package edge

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/exhook"
)

// allEndpoints returns the endpoints in the pool, and then the absent ones. The result is not nil.
func (up *upstream) allEndpoints() []admin.Endpoint {
	members := up.members()
	return append(members, up.absent(members)...)
}

// members collects what is known of the endpoints in the pool, and decides their states. The result is not nil.
func (up *upstream) members() []admin.Endpoint {
	var providers []exhook.ProviderStatus
	if up.calls != nil {
		providers = up.calls.carrier.Status().Providers
	}
	containers := up.gossip.Containers()
	all := []admin.Endpoint{}
	for _, known := range up.pool.Status().Endpoints {
		e := admin.Endpoint{EndpointStatus: known, Container: containers[known.Address], Announcement: up.announcementOf(known.Address)}
		e.Reason = up.proxyMismatches.Explain(e.Address, e.Reason, time.Now())
		if i := slices.IndexFunc(providers, func(p exhook.ProviderStatus) bool { return p.Address == e.Address }); i >= 0 {
			e.Provider = &providers[i]
		}
		e.Decide()
		all = append(all, e)
	}
	return all
}

func (up *upstream) announcementOf(address string) string {
	if up.gossip == nil {
		return ""
	}
	if health, announced := up.gossip.AnnouncedAs(address); announced {
		return health.String()
	}
	return admin.NotAnnounced
}

// absent returns the endpoints outside the pool that still have connections, or that their source reports as unready. It skips the
// endpoints in inPool, so that one that has just left the pool is not listed twice.
func (up *upstream) absent(inPool []admin.Endpoint) (all []admin.Endpoint) {
	for _, a := range up.inventory.Absent() {
		if !slices.ContainsFunc(inPool, func(m admin.Endpoint) bool { return m.Address == a.Endpoint.Address }) {
			all = append(all, absentEndpoint(a.Endpoint, a.Status))
		}
	}
	return all
}

func absentEndpoint(known balancer.EndpointStatus, why discovery.Status) admin.Endpoint {
	e := admin.Endpoint{EndpointStatus: known, Absent: why.Absence, Failing: why.Failing}
	e.Decide()
	return e
}
