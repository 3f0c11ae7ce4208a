package datapath

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/maintenance/locate"
)

// locator returns the function for [intent.View].Locate. While an endpoint is absent, it has the host names resolved that nobody has dialled
// yet, because one of them may have replaced that endpoint.
func (p *Path) locator(upstreams []intent.Upstream) func() locate.Map {
	names := p.config.Names
	if names == nil {
		return nil
	}
	if slices.ContainsFunc(upstreams, hasAbsentEndpoint) {
		for _, u := range upstreams {
			for _, e := range u.Endpoints {
				if host := locate.HostName(e.Address); host != "" {
					names.Prefetch(host)
				}
			}
		}
	}
	return func() locate.Map { return p.host.Map(names.Known(), time.Now()) }
}

func hasAbsentEndpoint(u intent.Upstream) bool {
	return slices.ContainsFunc(u.Endpoints, func(e intent.Endpoint) bool { return e.Absent })
}
