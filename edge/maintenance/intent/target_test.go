package intent

import (
	"strings"
	"testing"
)

func TestTheArgumentsThatSelectOneEndpointAreQuotedForTheShell(t *testing.T) {
	found := make([]EndpointState, 2)
	found[0].Place = Place{Upstream: "emqx", Address: "[fd00::1]:1883"}
	found[1].Place = Place{Upstream: "emqx", Address: "10.0.0.1:1883"}
	for upstream, want := range map[string]string{
		"":     "specify emqx '[fd00::1]:1883' or emqx 10.0.0.1:1883",
		"emqx": "('[fd00::1]:1883' or 10.0.0.1:1883), or use `--host 'node(1)'`",
	} {
		if got := ambiguousEndpoint(Target{Upstream: upstream, Endpoint: "node(1)"}, found).Error(); !strings.Contains(got, want) {
			t.Errorf("error = %s, want it to contain %s", got, want)
		}
	}
}
