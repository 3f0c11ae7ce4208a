package intent

import (
	"errors"
	"slices"
	"testing"
)

func TestADrainThatEmptiesAnUpstreamIsRefusedUnlessItIsInForce(t *testing.T) {
	for name, c := range map[string]struct {
		earlier *How // An agreed drain of the same endpoint.
		how     How
		refused bool
	}{
		"first":                   {nil, How{}, true},
		"forced":                  {nil, How{Force: true}, true},
		"local":                   {nil, How{Local: true}, true},
		"keeping its clients":     {nil, How{Keep: true}, true},
		"repeated":                {&How{}, How{}, false},
		"repeated with force":     {&How{}, How{Force: true}, false},
		"repeated with keep":      {&How{Keep: true}, How{Keep: true}, false},
		"repeated locally":        {&How{Local: true}, How{Local: true}, false},
		"evicting after keep":     {&How{Keep: true}, How{}, true},
		"shared after local only": {&How{Local: true}, How{}, true},
	} {
		for _, last := range []Target{{Upstream: "emqx", Endpoint: "b:1"}, {Host: "b"}} {
			t.Run(name, func(t *testing.T) {
				e := newEdge(t, "one")
				_, err := e.Drain(e.find(Target{Upstream: "emqx", Endpoint: "a:1"}), How{UnlessEmpty: true})
				e.must(err)
				if c.earlier != nil {
					_, err = e.Drain(e.find(last), *c.earlier)
					e.must(err)
				}
				c.how.UnlessEmpty = true
				_, err = e.Drain(e.find(last), c.how)
				if _, refused := errors.AsType[EmptiesError](err); refused != c.refused {
					t.Errorf("draining %+v: error = %v, want a refusal: %t", last, err, c.refused)
				}
				if emptied, want := slices.Contains(e.state().Emptied, "emqx"), c.earlier != nil; emptied != want {
					t.Errorf("draining %+v: emptied on purpose = %t, want %t", last, emptied, want)
				}
				if c.earlier == nil {
					e.wantDrained(Place{"emqx", "a:1"}.Key())
				}
			})
		}
	}
}

func TestRepeatingOneOfTwoSimultaneousDrainsKeepsItPaused(t *testing.T) {
	one, two := pair(t)
	drain := func(e *edge, address string) {
		_, err := e.Drain(e.find(Target{Upstream: "emqx", Endpoint: address}), How{UnlessEmpty: true})
		e.must(err)
	}
	drain(one, "a:1")
	drain(two, "b:1")
	one.learn(two)
	drain(one, "a:1")
	if emptied := one.state().Emptied; len(emptied) > 0 {
		t.Errorf("emptied on purpose = %v, want none", emptied)
	}
}
