package hookgate

import (
	"strings"

	"github.com/mqedge/mqedge/balancer"
)

// index holds the endpoints of an upstream by what an EMQX node can be found by.
type index struct {
	byAddress, byName, byHost, byNode, byEMQXName map[string][]balancer.EndpointStatus

	byHostID map[hostID][]balancer.EndpointStatus
}

func (s surroundings) index(endpoints []balancer.EndpointStatus) index {
	type table = map[string][]balancer.EndpointStatus
	x := index{byAddress: make(table), byName: make(table), byHost: make(table), byNode: make(table), byEMQXName: make(table)}
	x.byHostID = make(map[hostID][]balancer.EndpointStatus)
	for _, e := range endpoints {
		for _, host := range s.hostsOfEndpoint(e.Address) {
			x.byHostID[host] = append(x.byHostID[host], e)
		}
		add := func(t table, key string) {
			if key != "" {
				t[key] = append(t[key], e)
			}
		}
		add(x.byAddress, e.Address)
		add(x.byName, e.Name)
		add(x.byName, e.Node)
		add(x.byNode, e.Node)
		add(x.byEMQXName, e.EMQXName)
		if strings.Contains(e.Name, "@") {
			continue // The name says which node it is.
		}
		for _, alias := range s.aliases(hostOf(e.Address)) {
			add(x.byHost, alias)
		}
	}
	return x
}
