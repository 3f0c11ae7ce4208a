package problems

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/internal/problem"
)

// ignoreDrained removes the problems of endpoints and nodes that are out of service on purpose. They are being stopped, changed or started.
func (f *finder) ignoreDrained() {
	drained := f.drainedSubjects()
	f.found = slices.DeleteFunc(f.found, func(p problem.Problem) bool { return drained[p.Subject] })
}

// drainedSubjects has true for each drained endpoint, and for each node whose endpoints are all drained.
func (f *finder) drainedSubjects() map[string]bool {
	drained := make(map[string]bool)
	include := func(subject string, endpointIsDrained bool) {
		othersAreDrained, hasOthers := drained[subject]
		if hasOthers && !othersAreDrained {
			return
		}
		drained[subject] = endpointIsDrained
	}
	for _, u := range f.Upstreams {
		for _, e := range u.Endpoints {
			include(subjectOf(&u, &e), e.Drained)
			include(problem.NodeSubject(cmp.Or(e.Node, e.Address), u.Name), e.Drained)
			// A hook problem has another subject: the EMQX node name from the node's hook calls, with the upstream of the hook servers.
			for _, name := range f.EMQXNodes[[2]string{u.Name, e.Address}] {
				for _, hooks := range f.Upstreams {
					include(problem.NodeSubject(name, hooks.Name), e.Drained)
				}
			}
		}
	}
	return drained
}
