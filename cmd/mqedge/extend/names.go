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

// LacksNames reports whether the node key of some broker endpoint is empty, or is not an EMQX node name, which has the form name@host.
func (s *Site) LacksNames() bool {
	lacksName := func(e configs.Endpoint) bool { return !strings.Contains(e.Node, "@") }
	return slices.ContainsFunc(s.brokerUpstreams(), func(name string) bool {
		return slices.ContainsFunc(s.Config().Upstreams[name].Endpoints, lacksName)
	})
}

// addNames fills in two keys of an upstream's endpoints:
//
//   - "node", where it is missing, from settings.Nodes.
//   - "name", from settings.EMQXNames, once for each node that the operator calls differently than EMQX does. For example, "node: blue"
//     gets "name: emqx@10.0.0.11", so that mqedge recognises that node's hook calls.
func (s *Site) addNames(upstream string, settings survey.Settings) {
	u := s.Config().Upstreams[upstream]
	// Agents, which announce the nodes, copy "name" into their files now. When hooks are added later, these endpoints may be gone.
	mayUseHooks := len(s.setup.Hooks) > 0 || s.setup.HasAgents()
	wantsEMQXNames := mayUseHooks && !u.HashStrict
	for i := range u.Endpoints {
		e := &u.Endpoints[i]
		if node := settings.Nodes[e.Address]; e.Node == "" && node != "" {
			e.Node = node
			s.edge.setInEndpoint(upstream, i, "node", node)
			continue
		}
		emqxName := settings.EMQXNames[e.Address]
		hasName := func(other configs.Endpoint) bool { return other.Name == emqxName || other.Node == emqxName }
		isMissing := emqxName != "" && !slices.ContainsFunc(u.Endpoints, hasName)
		if wantsEMQXNames && isMissing && e.Name == "" {
			e.Name = emqxName
			s.edge.setInEndpoint(upstream, i, "name", emqxName)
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
