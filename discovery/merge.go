package discovery

import (
	"cmp"

	"github.com/mqedge/mqedge/balancer"
)

// Merge concatenates sets of endpoints, and keeps only the first endpoint with each address. If its Name, Node or EMQXName is empty, a
// later duplicate supplies it. It is terminating if any duplicate is.
func Merge(sets ...[]balancer.Endpoint) []balancer.Endpoint {
	var all []balancer.Endpoint
	indexOf := make(map[string]int) // The index in all of each address.
	for _, endpoints := range sets {
		for _, e := range endpoints {
			if i, seen := indexOf[e.Addr]; seen {
				all[i].Name, all[i].Node = cmp.Or(all[i].Name, e.Name), cmp.Or(all[i].Node, e.Node)
				all[i].EMQXName = cmp.Or(all[i].EMQXName, e.EMQXName)
				all[i].Terminating = all[i].Terminating || e.Terminating
				continue
			}
			indexOf[e.Addr] = len(all)
			all = append(all, e)
		}
	}
	return all
}
