package hookgate

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
)

// inContainer returns the endpoints whose container has the node's name in its environment, and can be no other known node.
func (m matcher) inContainer(r report, x index) (found []balancer.EndpointStatus) {
	for _, e := range slices.Concat(x.byEMQXName[r.Node], x.byEMQXName[r.shortName()]) {
		if m.mayRunIn(r, e) && !m.mayRunOther(r, e) {
			found = append(found, e)
		}
	}
	return found
}

// mayRunIn reports whether a node fits the name in the environment of an endpoint's container.
func (m matcher) mayRunIn(r report, e balancer.EndpointStatus) bool {
	switch {
	case e.EMQXName != r.Node && e.EMQXName != r.shortName():
		return false
	case strings.Contains(e.EMQXName, "@") && !isLoopback(r.hostInName()):
		return true
	}
	// Every host can have a node of this name, so the host must fit too.
	host := hostOf(e.Address)
	switch {
	case host == r.Source.String(), m.runsHere(r) && m.isOwn(host):
		return true
	case isLoopback(host):
		return false
	}
	return slices.Contains(m.aliases(r.hostInName()), host)
}

// mayRunOther reports whether a node other than that of r fits the container of an endpoint.
func (m matcher) mayRunOther(r report, e balancer.EndpointStatus) bool {
	return e.EMQXName != "" && slices.ContainsFunc(m.running, func(other report) bool { return other.Node != r.Node && m.mayRunIn(other, e) })
}
