package hook

import (
	"fmt"
	"slices"
)

// Unknown explains each name in a response to OnProviderLoaded that [Merge] skips, although the provider probably relies on that hook. An
// example is `"client.auth" (emqx.exhook.v2 has no such hook)`.
//
// A provider that serves several versions may give all of them the same list. So the name of another version is not reported if v lacks
// that hook, or if the list also has v's name for it.
func Unknown(v Version, specs []Spec) (explanations []string) {
	registered, _ := registrations(v, Answer{Specs: specs})
	for _, s := range specs {
		h, exists := NamedInAnyVersion(s.Name)
		if !exists || h.existsIn(v) && !registered[h].registered {
			explanations = append(explanations, fmt.Sprintf("%q (%s)", shortened(s.Name), unknownName(v, s.Name)))
		}
	}
	slices.Sort(explanations)
	return slices.Compact(explanations)
}

// Valid returns the specs whose names exist in a version.
func Valid(v Version, specs []Spec) []Spec {
	return slices.DeleteFunc(slices.Clone(specs), func(s Spec) bool {
		_, exists := Named(v, s.Name)
		return !exists
	})
}
