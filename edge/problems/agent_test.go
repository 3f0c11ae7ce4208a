package problems

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/discovery/announce"
)

func TestAnAgentWarnsOnlyIfNoneOfItsListedPortsHasEverWorked(t *testing.T) {
	type ports = []announce.EndpointStatus
	for name, c := range map[string]struct {
		listener string
		ports    ports
		want     string
	}{
		"no port has worked":          {"grpc", ports{{State: "waiting"}, {State: "waiting"}}, "nothing_announced"},
		"only some nodes run here":    {"grpc", ports{{State: "waiting"}, {State: "up"}}, ""},
		"the only node has failed":    {"grpc", ports{{State: "down"}}, "endpoint_down"},
		"the last node was deleted":   {"grpc", nil, ""},
		"a container is starting":     {"grpc", ports{{State: "waiting", Container: "emqx"}}, ""},
		"an edge without local nodes": {"mqtt", ports{{State: "waiting"}}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess()
			p.facts.Listeners[0].Protocol, p.facts.Announced.Announcements = c.listener, c.ports
			if got := p.after(time.Minute); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
