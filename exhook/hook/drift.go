package hook

import "slices"

// Drift is the difference between the hooks that an EMQX node has loaded and the hooks that the providers (hook servers) register now.
type Drift struct {
	// Unknown hooks are registered by a provider but are not in EMQX's list. EMQX does not call them until it loads the
	// hooks again, which it does when the exhook is disabled and enabled there.
	Unknown []Spec
	// Unserved hooks are called by EMQX but registered by no provider. They get the neutral response.
	Unserved []Spec
}

// Compare compares two results of Merge for the same version: the hooks that EMQX has loaded, and those registered now. A topic filter is
// not reported if the other side covers it, as "a/#" covers "a/b". Without differences the result is the zero Drift.
func Compare(loaded, registered []Spec) Drift {
	return Drift{Unknown: missingFrom(registered, loaded), Unserved: missingFrom(loaded, registered)}
}

// missingFrom returns the specs of a that b does not cover.
func missingFrom(a, b []Spec) []Spec {
	var missing []Spec
	for _, s := range a {
		other, ok := find(b, s.Name)
		switch {
		case !ok:
			missing = append(missing, s)
		case len(other.Topics) == 0: // No filter means every topic.
		case len(s.Topics) == 0:
			missing = append(missing, s)
		default:
			if topics := uncoveredTopics(s.Topics, other.Topics); len(topics) > 0 {
				missing = append(missing, Spec{s.Name, topics})
			}
		}
	}
	return missing
}

func find(specs []Spec, name string) (Spec, bool) {
	for _, s := range specs {
		if s.Name == name {
			return s, true
		}
	}
	return Spec{}, false
}

func uncoveredTopics(topics, filters []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(t string) bool {
		return slices.ContainsFunc(filters, func(filter string) bool { return covers(filter, t) })
	})
}
