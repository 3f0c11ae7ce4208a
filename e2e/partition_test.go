package e2e

import (
	"fmt"
	"maps"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

const (
	// forgetTime is how long memberlist sends messages to a member that does not answer: GossipToTheDeadTime.
	forgetTime = 35 * time.Second

	// rejoinTime is the limit for members to find each other again: an interval of 30 s, a quarter of it for jitter, and time for the calls.
	rejoinTime = 60 * time.Second
)

func TestLongInASimulatedPartitionOnlyUnreachableEndpointsAreEjected(t *testing.T) {
	t.Parallel()
	n := newInternet(t, "cut", 4)
	edgeHost, near, far := n.hosts[0], n.hosts[1], n.hosts[2:]
	c := newCluster(t)
	var all []*edge
	var brokers []string
	for _, h := range n.hosts[1:] {
		startInstanceBy(t, h.command(os.Args[0]), h.brokerAddr)
		a := h.prepare(c, fmt.Sprintf("gossip: {name: host-%d, bind: '%s:7946', join: ['%s:7946'], key_file: keys, announce: [{service: emqx, address: '%s', send_proxy: v2, check: %s}]}\n",
			h.number, h.gossipAddr, edgeHost.gossipAddr, h.brokerAddr, mqttCheck))
		a.launch()
		all, brokers = append(all, a), append(brokers, h.brokerAddr)
	}
	e := edgeHost.prepare(c, fmt.Sprintf(`
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx: {balance: round_robin, send_proxy: v2, gossip: emqx, health: {active: {type: mqtt, interval: 500ms, timeout: 3s}}}
gossip: {name: edge, bind: '%s:7946', key_file: keys}
`, edgeHost.gossipAddr))
	e.launch()
	all = append(all, e)
	for _, process := range all {
		process.awaitReady()
	}
	e.awaitEndpoints("emqx", brokers...)
	agree(t, e, all)
	everyone := map[string]int{brokers[0]: 2, brokers[1]: 2, brokers[2]: 2}

	// Only gossip is cut. The edge considers two agents dead, but their endpoints work.
	for _, h := range far {
		h.cut("gossip")
	}
	took := within(t, 2*rejoinTime, func() string { return e.suspects(2) })
	t.Logf("gossip cut: two of three endpoints were suspected after %v", took.Round(100*time.Millisecond))
	if by := edgeHost.serves(e, 6); !maps.Equal(by, everyone) {
		t.Errorf("six clients while working endpoints were suspected: %v", by)
	}

	// Now their endpoints are unreachable too, and the checks of the edge fail.
	for _, h := range far {
		h.cut("data")
	}
	took = within(t, patience(), func() string {
		if eps := e.upstream("emqx").Endpoints; len(eps) != 1 || eps[0].Address != near.brokerAddr {
			return fmt.Sprintf("%+v", eps)
		}
		return ""
	})
	t.Logf("network cut: the endpoints were removed after %v", took.Round(100*time.Millisecond))
	if by := edgeHost.serves(e, 4); !maps.Equal(by, map[string]int{near.brokerAddr: 4}) {
		t.Errorf("four clients: %v", by)
	}

	if testneed.Long() { // Wait until memberlist has forgotten the dead members. From then on only a new join can connect the sides.
		within(t, 2*rejoinTime, func() string { return e.silentFor("host-3", forgetTime) + e.silentFor("host-4", forgetTime) })
	}
	for _, process := range all {
		process.awaitMetric("mqedge_gossip_members", 2)
	}
	for _, h := range far {
		h.mend("gossip")
		h.mend("data")
	}
	took = agree(t, e, all)
	t.Logf("network restored: all four members agreed after %v", took.Round(100*time.Millisecond))
	e.awaitEndpoints("emqx", brokers...)
	within(t, patience(), func() string {
		if by := edgeHost.serves(e, 6); !maps.Equal(by, everyone) {
			return fmt.Sprintf("six clients: %v", by)
		}
		return ""
	})

	if !testneed.Long() {
		return
	}

	// The edge loses contact to all agents, but keeps their endpoints.
	edgeHost.cut("gossip")
	took = within(t, 2*rejoinTime, func() string { return e.suspects(3) })
	t.Logf("edge isolated: all three endpoints were suspected after %v", took.Round(100*time.Millisecond))
	if by := edgeHost.serves(e, 6); !maps.Equal(by, everyone) {
		t.Errorf("six clients of the isolated edge: %v", by)
	}
	edgeHost.mend("gossip")
	took = agree(t, e, all)
	t.Logf("edge restored: all four members agreed after %v", took.Round(100*time.Millisecond))
}

// agree waits until all members know each other and the edge suspects no endpoint.
func agree(t testing.TB, e *edge, all []*edge) time.Duration {
	t.Helper()
	return within(t, rejoinTime, func() string {
		for i, process := range all {
			if got := process.metrics()["mqedge_gossip_members"]; got != float64(len(all)) {
				return fmt.Sprintf("process %d knows %v members", i, got)
			}
		}
		return e.suspects(0)
	})
}

// suspects returns a complaint unless the edge suspects this number of endpoints.
func (e *edge) suspects(want float64) string {
	e.t.Helper()
	if got := e.metrics()[`mqedge_gossip_suspected{service="emqx"}`]; got != want {
		return fmt.Sprintf("%v endpoints are suspected, want %v", got, want)
	}
	return ""
}

// silentFor returns a complaint unless a member has been dead for longer than limit.
func (e *edge) silentFor(name string, limit time.Duration) string {
	e.t.Helper()
	for _, m := range fetch[[]memberState](e, "/api/v1/members") {
		if m.Host == name && !m.Alive && time.Since(m.Since) > limit {
			return ""
		}
	}
	return name + " has not been silent for " + limit.String()
}

func TestLongMembersFindAnEdgeAtANewAddressByName(t *testing.T) {
	t.Parallel()
	n := newInternet(t, "move", 2)
	edgeHost, one := n.hosts[0], n.hosts[1]
	c := newCluster(t)
	startInstanceBy(t, one.command(os.Args[0]), one.brokerAddr)
	one.resolve(edgeHost.gossipAddr + " edges.test\n")
	config := `
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx: {send_proxy: v2, gossip: emqx}
gossip: {name: edge, bind: '%s:7946', key_file: keys}
`
	first := edgeHost.prepare(c, fmt.Sprintf(config, edgeHost.gossipAddr))
	first.launch()
	agent := one.prepare(c, fmt.Sprintf("gossip: {name: agent, bind: '%s:7946', join: ['edges.test:7946'], key_file: keys, announce: [{service: emqx, address: '%s', send_proxy: v2}]}\n",
		one.gossipAddr, one.brokerAddr))
	agent.launch()
	first.awaitReady()
	first.awaitEndpoints("emqx", one.brokerAddr)
	first.signal(syscall.SIGKILL)
	first.exit()

	const moved = "10.77.0.99"
	n.ip("-n", edgeHost.namespace, "address", "delete", edgeHost.gossipAddr+"/24", "dev", "gossip")
	n.ip("-n", edgeHost.namespace, "address", "add", moved+"/24", "dev", "gossip")
	one.resolve(moved + " edges.test\n")
	second := edgeHost.prepare(c, fmt.Sprintf(config, moved))
	second.launch()
	took := within(t, rejoinTime, func() string {
		found := adminURL.FindStringSubmatch(second.stderr.String())
		if found == nil {
			return "no admin address in the log"
		}
		second.admin = found[1]
		if status, body, err := second.request("GET", "/readyz", ""); status != 200 {
			return fmt.Sprintf("%d %s %v", status, body, err)
		}
		return ""
	})
	t.Logf("the edge was found at its new address after %v", took.Round(100*time.Millisecond))
	second.awaitEndpoints("emqx", one.brokerAddr)
	if by := edgeHost.serves(second, 2); by[one.brokerAddr] != 2 {
		t.Errorf("two clients: %v", by)
	}
}
