package problems

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/internal/problem"
)

func TestProblemsNameWhatIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		u := &p.facts.Upstreams[0]
		u.Protocol, u.Endpoints[0].Drained = "grpc", true
		u.Endpoints[1].Up, u.Endpoints[1].Reason = false, "refused"
		p.facts.Announced.Announcements = []announce.EndpointStatus{{Service: "emqx", Address: "c:1", Node: "node3", State: "down", Reason: "refused"}}
		p.after(time.Minute)
		for _, want := range []string{
			"no endpoint of upstream emqx can take calls (b:1 is down: refused)", "node3 c:1 of service emqx is announced as down: refused",
		} {
			if !slices.ContainsFunc(p.Latest(), func(found problem.Problem) bool { return found.Message == want }) {
				t.Errorf("%+v lacks %q", p.Latest(), want)
			}
		}
	})
}
