package hookgate

import (
	"strings"

	"github.com/mqedge/mqedge/exhook"
)

// subject identifies a report. The hooks that check clients are reported separately, because a node can have several exhook entries, and
// a call of message.publish says nothing about the entry that authenticates.
type subject struct {
	Node   string `json:"node"`
	Checks bool   `json:"checks,omitempty"` // The report is about hooks that include client.authenticate or client.authorize.
}

func (s subject) key() string {
	if s.Checks {
		return "checks " + s.Node
	}
	return "other " + s.Node
}

// shortName returns the part of the node's name before the @.
func (s subject) shortName() string {
	name, _, _ := strings.Cut(s.Node, "@")
	return name
}

// host returns the part of the node's name after the @.
func (s subject) host() string {
	_, host, _ := strings.Cut(s.Node, "@")
	return canonical(host)
}

// subjectOf returns what an observation is about. A sidecar that has never reached a provider does not know the hooks, but all nodes of
// an EMQX cluster have the same.
func (g *Gate) subjectOf(o exhook.Observation) subject {
	s := subject{Node: o.Node, Checks: o.ChecksClients}
	if !o.HooksKnown {
		for _, other := range g.reports {
			s.Checks = s.Checks || other.Checks && !other.ended() && other.Cluster == o.Cluster
		}
	}
	return s
}
