package gossipsource

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// afterReload returns the source that replaces g on the same gossip node.
func (g rig) afterReload(service string) rig {
	o := g.options
	o.Service, o.KeepKnown = service, false
	return begin(g.inventory, o)
}

// sees passes an update to the source.
func (g rig) sees(endpoints ...gossip.Endpoint) rig {
	g.update(endpoints)
	return g
}

// after advances the clock of a synctest bubble.
func (g rig) after(d time.Duration) rig {
	time.Sleep(d)
	return g
}

func TestEndpointsThatAreLeftFromAnotherServiceAreAProblem(t *testing.T) {
	up, left, down := announced("a:1", gossip.Present), announced("a:1", gossip.Left), announced("a:1", gossip.Present)
	down.Health = gossip.Down
	for name, c := range map[string]struct {
		events  func(rig) rig
		failing bool
	}{
		"a reload to an unannounced service":   {func(g rig) rig { return g.afterReload("next").sees() }, true},
		"a reload to a withdrawn service":      {func(g rig) rig { return g.afterReload("next").sees(left) }, true},
		"two wrong names in a row":             {func(g rig) rig { return g.afterReload("other").sees().afterReload("next").sees() }, true},
		"an upgrade to an unannounced service": {func(g rig) rig { return g.onNewNode("next").sees().after(learnTime) }, true},

		"the first update is still to come":    {func(g rig) rig { return g.afterReload("next") }, false},
		"a new process is still joining":       {func(g rig) rig { return g.onNewNode("next").sees().after(learnTime / 2) }, false},
		"the service has the same endpoints":   {func(g rig) rig { return g.afterReload("next").sees(up) }, false},
		"the service is announced as down":     {func(g rig) rig { return g.afterReload("next").sees(down) }, false},
		"the service is announced later":       {func(g rig) rig { return g.afterReload("next").sees().sees(up) }, false},
		"the name is changed back":             {func(g rig) rig { return g.afterReload("next").sees().afterReload("mqtt").sees(up) }, false},
		"agents are silent after an upgrade":   {func(g rig) rig { return g.onNewNode("mqtt").sees().after(learnTime) }, false},
		"the previous service had no endpoint": {func(g rig) rig { return g.sees(left).afterReload("next").sees() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, pool := newSource(&testlog.Buffer{})
				got := c.events(g.sees(up)).Problems()
				if !c.failing {
					if len(got) > 0 {
						t.Errorf("problems = %v, want none", got)
					}
					return
				}
				if len(got) != 1 || got[0].Kind != problem.DiscoveryFailing || !strings.Contains(got[0].Message, "service next") {
					t.Errorf("problems = %v, want discovery_failing for the service next", got)
				}
				wantPool(t, pool, "the problem is reported", "a:1")
			})
		})
	}
}
