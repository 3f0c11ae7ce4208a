package doctor

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// LearnsOfHooks reports whether an edge can know which EMQX nodes lack their hooks: from their calls, or from other members.
func LearnsOfHooks(c *configs.Config) bool { return servesHooks(c) || c.Gossip != nil }

func servesHooks(c *configs.Config) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Upstreams)), func(u *configs.Upstream) bool { return u.ExHook != nil })
}

// unmatchedNodes finds EMQX nodes that mqedge cannot match to an endpoint. If such a node loses its hooks, mqedge does not know which
// endpoint to keep clients away from. A running edge lists such a node only while it lacks its hooks. If none is listed, the check looks
// in the configuration for endpoints that cannot be told apart.
func unmatchedNodes(s subject) []Finding {
	var out []Finding
	for _, u := range s.needs.upstreams {
		if !s.config.Served().MQTT(u.name) || u.config.Health.WithoutHooks == "use" {
			continue
		}
		f := Finding{
			Severity: Warning, What: fmt.Sprintf("upstream %s: some EMQX nodes cannot be matched to endpoints", u.name),
			Why: "If such a node loses its hooks, mqedge withholds it only once it accepts a wrong password that another node refuses. " +
				"That misses a node that fails closed, or that lacks only its authorization hook. " +
				"Set each endpoint's node to the name of its EMQX node, such as emqx1@10.0.0.5. " +
				"In EMQX 4, set allow_anonymous = false: nodes before 4.4.3 and 4.3.14 do not name themselves, so they cannot be matched.",
			Details: s.host.Unmatched[u.name],
		}
		if f.Details == nil && servesHooks(s.config) {
			f.Severity, f.Details = Note, sharedHosts(u)
		}
		if f.Details != nil {
			out = append(out, f)
		}
	}
	return out
}

// sharedHosts describes the hosts with several endpoints that have neither a name nor a node.
func sharedHosts(u upstream) (details []string) {
	onHost := make(map[string][]string)
	for _, e := range u.config.Endpoints {
		if host, _, err := net.SplitHostPort(e.Address); err == nil && e.Name == "" && e.Node == "" {
			onHost[host] = append(onHost[host], e.Address)
		}
	}
	for _, host := range slices.Sorted(maps.Keys(onHost)) {
		if len(onHost[host]) > 1 {
			details = append(details, strings.Join(onHost[host], ", ")+" are on one host")
		}
	}
	return details
}
