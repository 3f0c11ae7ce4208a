package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/configs"
)

// LearnsOfHooks reports whether an edge can know which EMQX nodes lack their hooks: from their calls, or from other members.
func LearnsOfHooks(c *configs.Config) bool { return servesHooks(c) || c.Gossip != nil }

func servesHooks(c *configs.Config) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Upstreams)), func(u *configs.Upstream) bool { return u.ExHook != nil })
}

// unmatchedNodes lists the EMQX nodes that lack their hooks, and that the running edge cannot keep clients away from because it does not
// know their endpoints.
func unmatchedNodes(s subject) []Finding {
	var out []Finding
	for _, u := range s.needs.upstreams {
		if details := s.host.Unmatched[u.name]; details != nil {
			out = append(out, Finding{
				Severity: Warning, What: fmt.Sprintf("upstream %s: some EMQX nodes cannot be matched to endpoints", u.name), Details: details,
				Why: "These nodes lack their hooks, and still get clients. No test login of the edge has reached their hooks, " +
					"so set each endpoint's node to the name of its EMQX node, such as emqx1@10.0.0.5.",
			})
		}
	}
	return out
}
