package fitness

import (
	"slices"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/proxy/probe"
)

// AcceptsWrongPassword says where the target accepts a wrong password although the other primary endpoints refuse it. An endpoint without
// a clear result does not count.
//
// The rule applies only to the target, which is the node that is about to be enabled again. While authentication is turned on node by
// node, the nodes that still await their restart accept every password, and that must not stop the restart.
func AcceptsWrongPassword(c admin.Challenge) (found Findings) {
	for _, ep := range c.Endpoints {
		accepts := ep.Targeted && ep.Result == probe.ChallengeAccepted
		if accepts && anotherHas(c, ep, probe.ChallengeRefused) && !anotherHas(c, ep, probe.ChallengeAccepted) {
			found = append(found, nameOf(ep.Endpoint)+" accepts a wrong password that the other nodes of upstream "+
				ep.Upstream+" refuse (if it should have hooks, check its exhook and its sidecar; "+
				"if you are turning passwords off, set upstreams."+ep.Upstream+".health.without_hooks: use, and reload; "+
				"if your site admits everybody, the other nodes may be refusing every client, and mqedge enable without --wait skips this test)")
		}
	}
	return slices.Compact(found)
}

// Unanswered says where a challenge has shown nothing, because the target or all the nodes to compare it with have not answered.
func Unanswered(c admin.Challenge) (found Findings) {
	for _, ep := range c.Endpoints {
		name := nameOf(ep.Endpoint)
		anotherAnswered := anotherHas(c, ep, probe.ChallengeRefused) || anotherHas(c, ep, probe.ChallengeAccepted)
		switch {
		case !ep.Targeted:
		case ep.Result == probe.ChallengeUnanswered:
			found = append(found, name+" has not answered a test login in upstream "+ep.Upstream)
		case ep.Result == probe.ChallengeAccepted && !anotherAnswered && anotherHas(c, ep, probe.ChallengeUnanswered):
			found = append(found, name+" accepts a wrong password, and no other node of upstream "+ep.Upstream+" has answered the same login")
		}
	}
	return slices.Compact(found)
}

// anotherHas reports whether an endpoint in the same upstream, which is not part of the target, has the given result.
func anotherHas(c admin.Challenge, ep admin.ChallengedEndpoint, result probe.ChallengeResult) bool {
	return slices.ContainsFunc(c.Endpoints, func(other admin.ChallengedEndpoint) bool {
		return other.Upstream == ep.Upstream && !other.Targeted && other.Result == result
	})
}
