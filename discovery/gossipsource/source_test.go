package gossipsource

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/testkey"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// rig is a source that reports to an inventory.
type rig struct {
	*Source
	inventory *discovery.Inventory
}

// newSource returns one with a pool that has these endpoints from the file.
func newSource(log *testlog.Buffer, addrs ...string) (rig, *balancer.Pool) {
	pool := balancer.New("emqx", balancer.Options{})
	return newRig(log, pool, addrs...), pool
}

func newRig(log *testlog.Buffer, pool *balancer.Pool, addrs ...string) rig {
	inventory := discovery.NewInventory(pool, discovery.State{})
	inventory.Configure(set(addrs...), []discovery.SourceConfig{{Name: "gossip", Query: "mqtt"}})
	return begin(inventory, Options{
		Service: "mqtt", SendProxy: "v1", Upstream: "emqx", Pool: pool, Reported: func() {}, Log: log.Logger(),
	})
}

func begin(inventory *discovery.Inventory, o Options) rig {
	g := rig{New(o), inventory}
	g.begin(inventory.State().Reports["gossip"], func(r discovery.Report) { inventory.Apply("gossip", r) })
	return g
}

// onNewNode returns the source that replaces g after an upgrade, or when the gossip node is replaced.
func (g rig) onNewNode(service string) rig {
	o := g.options
	o.Service, o.KeepKnown = service, true
	return begin(g.inventory, o)
}

func announced(addr string, state gossip.State) gossip.Endpoint {
	return gossip.Endpoint{Addr: addr, State: state}
}

func TestANewNodeRemovesNoEndpointBeforeItHadTimeToLearnOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, pool := newSource(&testlog.Buffer{})
		g.inventory.Apply("gossip", discovery.Report{Query: "mqtt", Ready: set("a:1", "b:1", "c:1")})
		g = g.onNewNode("mqtt")
		ctx, cancel := context.WithCancel(t.Context())
		var keeping sync.WaitGroup
		keeping.Go(func() { g.expireInherited(ctx) })
		g.update(nil)
		wantPool(t, pool, "nothing is announced yet", "a:1", "b:1", "c:1")
		time.Sleep(learnTime / 2)
		g.update([]gossip.Endpoint{announced("b:1", gossip.Present)})
		wantPool(t, pool, "one is announced", "b:1", "a:1", "c:1")
		g.update([]gossip.Endpoint{announced("b:1", gossip.Present), announced("c:1", gossip.Left)})
		wantPool(t, pool, "one was withdrawn", "b:1", "a:1")
		synctest.Sleep(learnTime)
		wantPool(t, pool, "the first was not announced in time", "b:1")
		cancel()
		keeping.Wait()
	})
}

func TestTheNextProcessKeepsNoEndpointOfAnotherService(t *testing.T) {
	for service, want := range map[string][]string{"blue": {"new:1", "blue:1"}, "green": {"new:1"}} {
		previous, pool := newSource(&testlog.Buffer{})
		previous.options.Service = "blue"
		previous.update([]gossip.Endpoint{announced("blue:1", gossip.Present)})
		silent := previous.onNewNode(service)
		silent.update(nil)
		wantPool(t, pool, "nothing is announced yet as "+service, "blue:1")
		g := silent.onNewNode(service)
		g.update([]gossip.Endpoint{announced("new:1", gossip.Present)})
		wantPool(t, pool, "the service is "+service, want...)
	}
}

func TestAWithdrawalAndItsEndAreKnownAndLoggedOnce(t *testing.T) {
	var log testlog.Buffer
	g, pool := newSource(&log, "a:1")
	if g.inventory.Status("b:1").Presence != discovery.Unknown {
		t.Error("an endpoint is known before it was announced")
	}
	for _, state := range []gossip.State{gossip.Present, gossip.Left, gossip.Left, gossip.Present, gossip.Present} {
		g.update([]gossip.Endpoint{announced("b:1", state)})
		presence := g.inventory.Status("b:1").Presence
		if withdrawn, known := presence == discovery.Withdrawn, presence != discovery.Unknown; !known || withdrawn != (state == gossip.Left) {
			t.Errorf("in state %v: withdrawn %v, known %v", state, withdrawn, known)
		}
		if state == gossip.Left {
			wantPool(t, pool, "one was withdrawn", "a:1")
		}
	}
	if log.Count("endpoint was withdrawn") != 1 || log.Count("endpoint is announced again") != 1 {
		t.Errorf("log:\n%s", &log)
	}
}

func TestAWithdrawnEndpointThatAnotherSourceHasStays(t *testing.T) {
	var log testlog.Buffer
	g, pool := newSource(&log, "a:1", "b:1")
	g.update([]gossip.Endpoint{announced("b:1", gossip.Present)})
	g.update([]gossip.Endpoint{announced("b:1", gossip.Left)})
	wantPool(t, pool, "the file has it", "a:1", "b:1")
	if log.Count("withdrawn") != 0 {
		t.Errorf("log:\n%s", &log)
	}
}

func TestTheWithdrawalOfTheLastEndpointIsAWarning(t *testing.T) {
	var log testlog.Buffer
	g, _ := newSource(&log)
	g.update([]gossip.Endpoint{announced("a:1", gossip.Present)})
	for range 3 {
		g.update([]gossip.Endpoint{announced("a:1", gossip.Left)})
	}
	if log.Count("level=WARN") != 1 {
		t.Errorf("log:\n%s", &log)
	}
}

func TestAnEndpointThatExpectsAnotherPROXYHeaderIsLoggedOnce(t *testing.T) {
	for expects, want := range map[string]int{"": 0, "v1": 0, announce.AnyProxy: 0, "v2": 1, "off": 1} {
		var log testlog.Buffer
		g, _ := newSource(&log)
		ep := announced("a:1", gossip.Present)
		ep.Facts = map[string]string{announce.FactSendProxy: expects}
		for range 3 {
			g.update([]gossip.Endpoint{ep})
		}
		if got := log.Count("announced send_proxy differs"); got != want {
			t.Errorf("%q: logged %d times, want %d", expects, got, want)
		}
	}
}

func TestEndpointsFollowTheAnnouncementsOfANode(t *testing.T) {
	node, err := gossip.New(gossip.Options{KeyFile: testkey.File(t), Name: "edge-1", Bind: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	g, pool := newSource(&testlog.Buffer{})
	g.options.Node = node
	arrived := make(chan struct{}, 1)
	g.options.Reported = func() {
		if len(pool.Members()) > 0 {
			select {
			case arrived <- struct{}{}:
			default:
			}
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	if err := node.Announce([]gossip.Announcement{
		{Service: "mqtt", Addr: "127.0.0.1:1883", Facts: map[string]string{announce.FactContainer: "emqx-1"}}, {Service: "other", Addr: "127.0.0.1:1884"},
	}); err != nil {
		t.Fatal(err)
	}
	running.Go(func() {
		if err := node.Run(ctx); err != nil && ctx.Err() == nil {
			t.Error(err)
		}
	})
	running.Go(func() { g.inventory.Follow(ctx, "gossip", g) })
	<-arrived
	wantPool(t, pool, "two services are announced", "127.0.0.1:1883")
	if name := g.Containers()["127.0.0.1:1883"]; name != "emqx-1" {
		t.Errorf("it runs in %q", name)
	}
}

func TestAnnouncedEndpointsHaveTheNameOfTheAnnouncementOrOfTheirContainer(t *testing.T) {
	g, pool := newSource(&testlog.Buffer{}, "a:1")
	a, b, c := announced("a:1", gossip.Present), announced("b:1", gossip.Present), announced("c:1", gossip.Present)
	a.Facts = map[string]string{announce.FactContainer: "emqx-1"}
	b.Facts = map[string]string{announce.FactContainer: "emqx-2", announce.FactName: "node2"}
	g.update([]gossip.Endpoint{a, b, c})
	var names []string
	for _, ep := range pool.Status().Endpoints {
		names = append(names, ep.Name)
	}
	if want := []string{"emqx-1", "node2", ""}; !slices.Equal(names, want) {
		t.Errorf("names %q, want %q, although the file has the first address", names, want)
	}
}

func TestContainersWithOneNameOnTwoHostsAreTwoNodes(t *testing.T) {
	g, pool := newSource(&testlog.Buffer{})
	a, b, c := announced("a:1", gossip.Present), announced("b:1", gossip.Present), announced("c:1", gossip.Present)
	a.Host, a.Facts = "one", map[string]string{announce.FactContainer: "emqx"}
	b.Host, b.Facts = "two", a.Facts
	c.Host, c.Facts = "two", map[string]string{announce.FactNode: "node3"}
	g.update([]gossip.Endpoint{a, b, c, announced("d:1", gossip.Present)})
	var nodes []string
	for _, ep := range pool.Status().Endpoints {
		nodes = append(nodes, ep.Node)
	}
	if want := []string{"emqx@one", "emqx@two", "node3", ""}; !slices.Equal(nodes, want) {
		t.Errorf("nodes %q, want %q", nodes, want)
	}
}

func TestUnreadyEndpointsAreKnownAndWithdrawnOnesAreNot(t *testing.T) {
	g, pool := newSource(&testlog.Buffer{})
	down := announced("b:1", gossip.Present)
	down.Health = gossip.Down
	g.update([]gossip.Endpoint{announced("a:1", gossip.Present), down, announced("c:1", gossip.Left)})
	wantPool(t, pool, "only one is ready", "a:1")
	if got, want := g.inventory.Known(), set("a:1", "b:1"); !slices.Equal(got, want) {
		t.Errorf("known are %+v, want %+v", got, want)
	}
}

// The steps follow each other, so that the reason also changes while the lists of endpoints do not.
func TestEachAbsenceHasItsReasonAndOnlyUnintendedOnesAreFailures(t *testing.T) {
	g, pool := newSource(&testlog.Buffer{})
	other := announced("a:1", gossip.Present)
	g.update([]gossip.Endpoint{other, announced("b:1", gossip.Present)})
	pool.AdoptConnection("b:1", "", "")
	for _, step := range []struct {
		change  func(*gossip.Endpoint)
		absence string
		failing bool
	}{
		{func(e *gossip.Endpoint) { e.Health = gossip.Down }, "its agent reports that it is down", true},
		{func(e *gossip.Endpoint) { e.Health = gossip.Draining }, "its agent reports that it is draining", false},
		{func(e *gossip.Endpoint) { e.Held = true }, "held back, because it was announced and withdrawn too often", true},
		{func(e *gossip.Endpoint) { e.Health, e.Impaired = gossip.Draining, "paused" }, "paused", false},
		{func(e *gossip.Endpoint) { e.State = gossip.Left }, "withdrawn", false},
		{func(e *gossip.Endpoint) { e.Addr = "c:1" }, "removed", false},
	} {
		e := announced("b:1", gossip.Present)
		step.change(&e)
		g.update([]gossip.Endpoint{other, e})
		if got := g.inventory.Absent(); len(got) != 1 || got[0].Absence != step.absence || got[0].Failing != step.failing {
			t.Errorf("absent are %+v, want one with the reason %q and failing = %v", got, step.absence, step.failing)
		}
	}
}
