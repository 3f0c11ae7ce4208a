package extend

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/cmd/mqedge/yamledit"
	"github.com/mqedge/mqedge/configs"
)

// LacksNames reports whether a listed broker has no node, or lacks the name under which EMQX calls its hooks.
func (s *Site) LacksNames() bool {
	lacksName := func(e configs.Endpoint) bool { return !strings.Contains(e.Node, "@") }
	return slices.ContainsFunc(s.brokerUpstreams(), func(name string) bool {
		return slices.ContainsFunc(s.Config().Upstreams[name].Endpoints, lacksName)
	})
}

// addNames gives nodes to the endpoints without one. If the operator has named a node, one of its endpoints gets EMQX's name, by which
// the node's hook calls are recognised. Agents get that name even without hooks, because the list may be gone when those are added.
func (s *Site) addNames(upstream string, settings survey.Settings) {
	u := s.Config().Upstreams[upstream]
	wantsEMQXNames := (len(s.setup.Hooks) > 0 || s.setup.HasAgents()) && !u.HashStrict
	for i := range u.Endpoints {
		e := &u.Endpoints[i]
		if node := settings.Nodes[e.Address]; e.Node == "" && node != "" {
			e.Node = node
			s.edge.setInEndpoint(upstream, i, "node", node)
			continue
		}
		reported := settings.EMQXNames[e.Address]
		hasName := func(other configs.Endpoint) bool { return other.Name == reported || other.Node == reported }
		isMissing := reported != "" && !slices.ContainsFunc(u.Endpoints, hasName)
		if wantsEMQXNames && isMissing && e.Name == "" {
			e.Name = reported
			s.edge.setInEndpoint(upstream, i, "name", reported)
		}
	}
}

// setInEndpoint must be called at most once for an endpoint, because it expands one that is written as only its address.
func (f *file) setInEndpoint(upstream string, index int, key, text string) {
	path := upstreamPath(upstream, "endpoints", strconv.Itoa(index))
	if address, isOnlyAddress := yamledit.Scalar(f.text, path...); isOnlyAddress {
		f.set(path, "{address: "+strconv.Quote(address)+"}", "")
	}
	f.set(slices.Concat(path, []string{key}), starter.Value(text), "")
}
