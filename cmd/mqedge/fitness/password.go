package fitness

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/proxy/probe"
)

// AcceptsWrongPassword says where the target accepts a wrong password although the other primary endpoints refuse it. An endpoint without
// a clear result does not count.
//
// Only the returning node is judged in this way. While authentication is turned on node by node, the nodes that still await their restart
// accept every password, and that must not stop the restart.
func AcceptsWrongPassword(c admin.Challenge) (found Findings) {
	for _, target := range c.Endpoints {
		if !target.Targeted || target.Result != probe.ChallengeAccepted {
			continue
		}
		anotherHas := func(result probe.ChallengeResult) bool {
			return slices.ContainsFunc(c.Endpoints, func(other admin.ChallengedEndpoint) bool {
				return other.Upstream == target.Upstream && !other.Targeted && other.Result == result
			})
		}
		if anotherHas(probe.ChallengeRefused) && !anotherHas(probe.ChallengeAccepted) {
			found = append(found, cmp.Or(target.Node, target.Endpoint.Endpoint)+" accepts a wrong password that the other nodes of upstream "+
				target.Upstream+" refuse, so it probably runs without its authentication hook")
		}
	}
	return slices.Compact(found)
}

// WithheldOthers names the other nodes that cannot take the target's clients, because they accept a wrong password.
func WithheldOthers(f maintenance.Fitness) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		for _, one := range e.Endpoints {
			if one.AcceptsWrongPassword && !one.Targeted {
				found = append(found, NameOf(one)+" is withheld because it accepts a wrong password, so restart it first")
			}
		}
		return found
	})
}
