package discovery

import (
	"cmp"

	"github.com/mqedge/mqedge/balancer"
)

// Merge is what sets of endpoints are together, in their order; of an address that is in several, the first one's endpoint
// counts. If it has no name or no node, that of the next one is used. It is terminating if any set says so.
func Merge(sets ...[]balancer.Endpoint) []balancer.Endpoint {
	var all []balancer.Endpoint
	at := make(map[string]int) // in all, by address
	for _, endpoints := range sets {
		for _, e := range endpoints {
			if i, seen := at[e.Addr]; seen {
				all[i].Name, all[i].Node = cmp.Or(all[i].Name, e.Name), cmp.Or(all[i].Node, e.Node)
				all[i].EMQXName = cmp.Or(all[i].EMQXName, e.EMQXName)
				all[i].Terminating = all[i].Terminating || e.Terminating
				continue
			}
			at[e.Addr] = len(all)
			all = append(all, e)
		}
	}
	return all
}
