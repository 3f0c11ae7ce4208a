package e2e

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// fleet are clients that publish all the time. They send a message again after a reconnect if it was not acknowledged.
type fleet struct {
	t          testing.TB
	stopped    atomic.Bool
	all        sync.WaitGroup
	reconnects atomic.Int64
	acked      atomic.Int64

	mu    sync.Mutex
	sent  map[string]bool // acknowledged messages
	found map[string]bool // messages that a broker got
}

// startFleet connects n clients, evenly to the addresses. The brokers are those that may get their messages.
func startFleet(t testing.TB, n int, brokers []*recorder, addresses ...string) *fleet {
	t.Helper()
	f := &fleet{t: t, sent: make(map[string]bool), found: make(map[string]bool)}
	for _, b := range brokers {
		dial311(t, "tcp://"+b.Addr(), "listener", func(o *paho3.ClientOptions) {
			o.SetDefaultPublishHandler(func(_ paho3.Client, m paho3.Message) {
				f.mu.Lock()
				defer f.mu.Unlock()
				f.found[string(m.Payload())] = true
			})
		}).subscribe("fleet/#")
	}
	for i := range n {
		id, addr := fmt.Sprint("device-", i), addresses[i%len(addresses)]
		d, err := connect(addr, nil, id)
		must.Succeed(t, err)
		f.all.Go(func() { f.publish(d, addr, id) })
	}
	t.Cleanup(f.stop)
	return f
}

func (f *fleet) stop() {
	f.stopped.Store(true)
	f.all.Wait()
}

func (f *fleet) publish(d *device, addr, id string) {
	defer func() { d.Close() }()
	for i := 0; !f.stopped.Load(); i++ {
		message := fmt.Sprint(id, " ", i)
		for d.publish("fleet/"+id, []byte(message)) != nil {
			d.Close()
			f.reconnects.Add(1)
			next, err := connect(addr, nil, id)
			if err != nil {
				f.t.Errorf("%s cannot connect again: %v", id, err)
				return
			}
			d = next
		}
		f.acked.Add(1)
		f.mu.Lock()
		f.sent[message] = true
		f.mu.Unlock()
	}
}

// awaitAll waits until the brokers have passed on all acknowledged messages.
func (f *fleet) awaitAll() {
	f.t.Helper()
	eventually(f.t, func() string {
		f.mu.Lock()
		defer f.mu.Unlock()
		lost := 0
		for m := range f.sent {
			if !f.found[m] {
				lost++
			}
		}
		if lost > 0 {
			return fmt.Sprintf("%d of %d acknowledged messages reached no broker", lost, len(f.sent))
		}
		return ""
	})
}

// awaitMore waits until clients have published n more messages.
func (f *fleet) awaitMore(n int64) {
	f.t.Helper()
	want := f.acked.Load() + n
	eventually(f.t, func() string {
		if f.acked.Load() < want {
			return "clients publish nothing"
		}
		return ""
	})
}

func TestLongAFleetMovesToAnotherClusterAndBackWithoutLosingAMessage(t *testing.T) {
	t.Parallel()
	const n = 40
	old, latest := startBrokerWith(t, broker.Options{}), startBrokerWith(t, broker.Options{})
	c := newCluster(t)
	var edges []*edge
	for range 2 {
		edges = append(edges, c.prepare(migrating(old, latest, "0%")+"drain: {over: 1s}\n"+c.section("")))
	}
	for _, e := range edges {
		e.launch()
	}
	for _, e := range edges {
		e.awaitReady()
		e.awaitMetric("mqedge_gossip_members", 2)
	}
	f := startFleet(t, n, []*recorder{old, latest}, edges[0].addr("mqtt"), edges[1].addr("mqtt"))
	f.awaitMore(n)

	edges[0].setShare("emqx-new", "100%", "mqtt: 100% of the clients go to emqx-new, instead of 0%; 40 clients move over 1s, on 2 edges")
	for _, e := range edges {
		e.awaitClients("emqx-new", n/2)
		e.awaitClients("emqx", 0)
	}
	f.awaitMore(n)
	edges[1].setShare("emqx-new", "0%", "instead of 100%; 40 clients move over 1s, on 2 edges")
	for _, e := range edges {
		e.awaitClients("emqx-new", 0)
		e.awaitClients("emqx", n/2)
	}
	f.awaitMore(n)
	f.stop()
	f.awaitAll()
	if got := f.reconnects.Load(); got != 2*n {
		t.Errorf("%d clients connected %d times again, want once for each move", n, got)
	}
}

func TestAManualShareLastsUntilTheFileChanges(t *testing.T) {
	t.Parallel()
	old, latest := startBrokerWith(t, broker.Options{}), startBrokerWith(t, broker.Options{})
	c := newCluster(t)
	var edges []*edge
	var gossip []string
	for range 2 {
		gossip = append(gossip, c.section(""))
		edges = append(edges, c.prepare(migrating(old, latest, "5%")+gossip[len(gossip)-1]))
	}
	for _, e := range edges {
		e.launch()
	}
	for _, e := range edges {
		e.awaitReady()
		e.awaitMetric("mqedge_gossip_members", 2)
	}
	a, b := edges[0], edges[1]
	a.setShare("emqx-new", "20%", "instead of 5%; no connected client has to move, on 2 edges")
	b.awaitShare("emqx-new", 20)
	if out, errs, _ := run(t, "route", "--admin", b.admin, "mqtt"); !strings.Contains(out, "set by hand on host-1") || !strings.Contains(out, "the configuration has 5%") {
		t.Errorf("mqedge route mqtt: %s%s", out, errs)
	}
	b.awaitMetric(`mqedge_route_share_ratio{listener="mqtt",source="hand",upstream="emqx-new"}`, 0.2)
	b.reload(migrating(old, latest, "5%") + "log: {level: debug}\n" + gossip[1]) // another change
	b.awaitShare("emqx-new", 20)

	// The file of one edge changes after that of the other.
	b.reload(migrating(old, latest, "30%") + gossip[1])
	b.awaitShare("emqx-new", 30)
	a.awaitShare("emqx-new", 20)
	a.reload(migrating(old, latest, "30%") + gossip[0])
	a.awaitShare("emqx-new", 30)
	// The first value does not bring back what was set by hand.
	for i, e := range edges {
		e.reload(migrating(old, latest, "5%") + gossip[i])
		e.awaitShare("emqx-new", 5)
	}

	b.setShare("emqx-new", "50%")
	a.awaitShare("emqx-new", 50)
	a.setShare("emqx-new", "file", "5% of the clients go to emqx-new, instead of 50%")
	b.awaitShare("emqx-new", 5)
	if out, errs, code := run(t, "route", "--admin", a.admin, "mqtt", "emqx", "5%"); code != 1 || !strings.Contains(errs, "does not have exactly one route to") {
		t.Errorf("an upstream without a route: %d %s%s", code, out, errs)
	}
}

func TestLongTheEvictionsOfAShareContinueAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	const n = 20
	old, latest := startBrokerWith(t, broker.Options{}), startBrokerWith(t, broker.Options{})
	l := startUpgradable(t, migrating(old, latest, "0%")+"drain: {over: 1h, deadline: 2h}\n")
	devices := crowd(t, l.edge, n)
	l.setShare("emqx-new", "100%", "20 clients move over 1h, on 1 edge")
	l.awaitClients("emqx", n-1) // the first one goes at once
	l.upgrade()
	l.awaitReady()
	l.awaitShare("emqx-new", 100)
	l.awaitClients("emqx", n-2)
	l.awaitMetric(`mqedge_connections_to_move{listener="mqtt"}`, n-2)
	l.setShare("emqx-new", "0%", "instead of 100%; no connected client has to move")
	l.awaitMetric(`mqedge_connections_to_move{listener="mqtt"}`, 0)
	left := 0
	for _, d := range devices {
		if d.ping() == nil {
			left++
		}
	}
	if left != n-2 {
		t.Errorf("%d clients are left, want %d", left, n-2)
	}
}
