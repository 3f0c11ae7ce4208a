package edge

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/internal/standin/hooks"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// The edge is upgraded from fullFile to each variant and back, while a device is connected. A hook server is away during the upgrade, so
// that the new process still has work to do with what it has inherited.
func TestLongSoakEveryComponentInheritsIntoAFileThatChangesOrLacksIt(t *testing.T) {
	s := newSite(t)
	h := s.start(fullFile)
	variants := s.variants()
	if necessary := s.necessaryVariants(h, variants); !testneed.Long() {
		variants = necessary
	}
	device := s.use(h)
	for _, v := range variants {
		t.Log(v.edit)
		s.providers[0].Kill()
		h = must.Value(s.upgrade(h, v.text, component.Faults{}))(t)
		s.providers[0] = must.Value(hooks.StartProvider(s.providers[0].Addr()))(t)
		s.awaitProviders(h)
		h.readViews()
		must.Succeed(t, ping(device))

		h = must.Value(s.upgrade(h, fullFile, component.Faults{}))(t)
		h.readViews()
		must.Succeed(t, ping(device))
		device.Close()
		device = s.use(h)
	}
}

// effect is what a variant does to a component of fullFile.
type effect struct {
	component string
	gone      bool // Otherwise it is replaced.
}

// necessaryVariants returns, for each component with state, the smallest variants in which it is gone and in which it is replaced. It fails
// the test if such a component is gone in none of them.
func (s *site) necessaryVariants(h *harness, variants []variant) []variant {
	full := must.Value(s.tryPlan(h, fullFile))(s.t)
	full = slices.DeleteFunc(full, func(step component.Step) bool { return !step.HasState })
	effects := make(map[variant][]effect)
	smallest := make(map[effect]variant)
	for _, v := range variants {
		effects[v] = effectsOf(full, must.Value(s.tryPlan(h, v.text))(s.t))
		for _, e := range effects[v] {
			if best, known := smallest[e]; !known || len(effects[v]) < len(effects[best]) {
				smallest[e] = v
			}
		}
	}
	for _, step := range full {
		if _, isGone := smallest[effect{component: step.Name, gone: true}]; !isGone {
			s.t.Errorf("no variant of fullFile lacks %s: add one", step.Name)
		}
	}
	chosen := slices.Collect(maps.Values(smallest))
	return slices.DeleteFunc(slices.Clone(variants), func(v variant) bool { return !slices.Contains(chosen, v) })
}

func effectsOf(before, after []component.Step) (effects []effect) {
	for _, step := range before {
		i := slices.IndexFunc(after, func(other component.Step) bool { return other.Name == step.Name })
		if gone := i < 0; gone || after[i].Fate == component.Replaced {
			effects = append(effects, effect{step.Name, gone})
		}
	}
	return effects
}

// readViews has the edge describe all its components.
func (h *harness) readViews() {
	h.t.Helper()
	must.Value(h.registry.Gather())(h.t)
	if address := h.AdminAddress(); address != nil {
		if code := get(h.t, "http://"+address.String()+"/api/v1/status"); code != http.StatusOK {
			h.t.Fatalf("the status has the code %d", code)
		}
	}
}

// awaitProviders waits until the edge has connected to the hook servers that are among its endpoints.
func (s *site) awaitProviders(h *harness) {
	s.t.Helper()
	for name, up := range h.current.Load().upstreams {
		for _, p := range s.providers {
			isEndpoint := func(e configs.Endpoint) bool { return e.Address == p.Addr() }
			if up.calls == nil || !slices.ContainsFunc(h.current.Load().config.Upstreams[name].Endpoints, isEndpoint) {
				continue
			}
			testwait.Until(s.t, "the hook server "+p.Addr()+" takes calls", func() bool {
				return slices.Contains(up.calls.carrier.WorkingProviders(s.t.Context()), p.Addr())
			})
		}
	}
}
