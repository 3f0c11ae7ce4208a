package datapath

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/maintenance/locate"
)

// locator returns the function for [intent.View].Locate, which tells a drain which addresses reach the same broker socket. Without a DNS
// cache, it returns nil.
//
// An endpoint that has left its pool (is absent) may now be listed under a host name, as when localhost:1883 replaces 127.0.0.1:1883.
// A drain has to cover both, so locator then resolves host names before they are dialled.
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
