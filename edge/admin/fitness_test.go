package admin

import (
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
)

func TestAFaultShowsBehindADrain(t *testing.T) {
	type status = balancer.EndpointStatus
	loaded := &exhook.ProviderStatus{Connected: true, Loaded: true}
	for name, test := range map[string]struct {
		status             status
		provider           *exhook.ProviderStatus
		inService, drained bool // Whether it has a fault in these states.
	}{
		"up":                   {status{Up: true}, nil, false, false},
		"down":                 {status{}, nil, true, true},
		"withheld":             {status{Up: true, Excluded: true}, nil, true, true},
		"evacuating":           {status{Up: true, Drained: true}, nil, true, false},
		"not checked yet":      {status{Up: true, Contact: balancer.Contact{NeverReached: true}}, nil, true, true},
		"without checks":       {status{Up: true, Contact: balancer.Contact{NeverReached: true, Unchecked: true}}, nil, false, false},
		"a loaded hook server": {status{Up: true}, loaded, false, false},
		"a disconnected one":   {status{Up: true}, &exhook.ProviderStatus{}, true, true},
		"a partly loaded one":  {status{Up: true}, &exhook.ProviderStatus{Connected: true, Nodes: []string{"emqx@a"}}, true, true},
		"an ejected one":       {status{Ejected: true}, loaded, true, false},
	} {
		for drained, want := range map[bool]bool{false: test.inService, true: test.drained} {
			e := Endpoint{EndpointStatus: test.status, Provider: test.provider}
			e.Drained = e.Drained || drained
			e.Decide()
			if fault := e.Fault(drained); (fault != "") != want {
				t.Errorf("%s, drained %t: the fault is %q, want one: %t", name, drained, fault, want)
			}
		}
	}
}
