package problems

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyBrokersThatCloseConnectionsMayBeFull(t *testing.T) {
	for cause, want := range map[string]string{
		"check failed: connection reset by peer":                       "max_connections",
		"check failed: no CONNACK: the endpoint closed the connection": "max_connections",
		"connect failed: connection refused":                           "network",
		"connect failed: i/o timeout":                                  "network",
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess()
			endpoints := p.facts.Upstreams[0].Endpoints
			for i := range endpoints {
				endpoints[i].Up, endpoints[i].Cause = false, cause
			}
			if kinds := p.after(time.Minute); !strings.Contains(kinds, "no_endpoint") || !strings.Contains(kinds, "endpoint_down") {
				t.Fatalf("%s: the problems are %q, want no_endpoint and endpoint_down", cause, kinds)
			}
			for _, found := range p.Latest() {
				if !strings.Contains(found.Remedy, want) {
					t.Errorf("%s: remedy for %s = %q, want one with %q", cause, found.Kind, found.Remedy, want)
				}
			}
		})
	}
}
