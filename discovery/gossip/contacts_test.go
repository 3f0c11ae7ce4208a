package gossip

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// usualTimes keeps memberlist's timers, because their proportions decide whether a member behind NAT is found dead.
func usualTimes(*memberlist.Config) {}

// startAt runs a node whose data comes from one IP address, and that advertises another or the same.
func (m *memory) startAt(t *testing.T, name, source, advertised string, others ...*running) *running {
	t.Helper()
	return m.start(t, Options{
		Name: name, Bind: source + ":7946", Advertise: advertised, KeyFile: keyFile(t, key('a')), Join: join(others...), tune: usualTimes, rejoin: rejoinInterval,
	})
}

// route makes a node reachable at the address that it advertises.
func (m *memory) route(n *running) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hosts[n.Addr().String()] = m.hosts[n.bind.String()]
}

// neverResponded returns the hosts that a node reports as never having responded.
func neverResponded(n *running) (hosts []string) {
	for _, m := range n.Members() {
		if m.NeverResponded && !m.Left {
			hosts = append(hosts, m.Host)
		}
	}
	return hosts
}

// throughout calls check for two minutes of simulated time, in which a member behind NAT is found dead and comes back several times.
func throughout(check func()) {
	for range 120 {
		check()
		time.Sleep(time.Second)
	}
}

func TestBothSidesReportAMemberBehindNATUntilItAdvertisesItsAddress(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		edge := m.startAt(t, "edge", "10.0.0.1", "")
		agent := m.startAt(t, "agent", "10.0.0.9", "192.168.0.2", edge)
		hasProblem(t, agent, "192.168.0.2:7946, but the responses of member edge do not arrive")
		hasProblem(t, agent, "set gossip.advertise")
		time.Sleep(5 * time.Minute) // The member must be found dead and come back first.
		throughout(func() {
			if got := neverResponded(edge); !slices.Equal(got, []string{"agent"}) || agent.Problem() == nil || edge.Problem() != nil {
				t.Fatalf("the edge reports %q and %v, and the agent %v", got, edge.Problem(), agent.Problem())
			}
		})

		agent.kill()
		agent = m.startAt(t, "agent", "10.0.0.9", "10.0.0.9", edge)
		time.Sleep(time.Minute)
		if got := neverResponded(edge); got != nil || agent.Problem() != nil {
			t.Errorf("with the right address, the edge reports %q, and the agent %v", got, agent.Problem())
		}
	})
}

func TestEachEdgeKeepsReportingAMemberBehindNAT(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		first := m.startAt(t, "first", "10.0.0.1", "")
		second := m.startAt(t, "second", "10.0.0.2", "", first)
		m.startAt(t, "agent", "10.0.0.9", "192.168.0.2", first, second)
		time.Sleep(5 * time.Minute)
		throughout(func() {
			if a, b := neverResponded(first), neverResponded(second); !slices.Equal(a, []string{"agent"}) || !slices.Equal(b, a) {
				t.Fatalf("the edges report %q and %q", a, b)
			}
		})
	})
}

func TestTheReportsAboutAnAddressEndWhenItGetsARoute(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		edge := m.startAt(t, "edge", "10.0.0.1", "")
		agent := m.startAt(t, "agent", "10.0.0.9", "192.168.0.2", edge)
		time.Sleep(time.Minute)
		hasProblem(t, agent, "gossip.advertise")
		m.route(agent)
		time.Sleep(time.Minute)
		if got := neverResponded(edge); got != nil || agent.Problem() != nil {
			t.Errorf("the edge reports %q, and the agent %v", got, agent.Problem())
		}
	})
}

func TestAHostWithSeveralAddressesIsNotTakenForOneBehindNAT(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		edge := m.startAt(t, "edge", "10.0.0.1", "10.0.1.1")
		m.route(edge)
		agent := m.startAt(t, "agent", "10.0.0.2", "10.0.1.2", edge)
		m.route(agent)
		members(t, 2, edge, agent)
		throughout(func() {
			if edge.Problem() != nil || agent.Problem() != nil {
				t.Fatalf("the edge reports %v, and the agent %v", edge.Problem(), agent.Problem())
			}
		})
		agent.kill()
		members(t, 1, edge)
		if got := neverResponded(edge); got != nil {
			t.Errorf("the edge reports that %q never responded", got)
		}
	})
}

func TestAMemberThatDiedJustBeforeThisNodeStartedIsNotTakenForOneBehindNAT(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		first := m.startAt(t, "first", "10.0.0.1", "")
		agent := m.startAt(t, "agent", "10.0.0.9", "", first)
		members(t, 2, first, agent)
		agent.kill()
		second := m.startAt(t, "second", "10.0.0.2", "", first)
		throughout(func() {
			if got := neverResponded(second); got != nil {
				t.Fatalf("the new edge reports that %q never responded", got)
			}
		})
		if all := second.Members(); !slices.ContainsFunc(all, func(m Member) bool { return m.Host == "agent" && !m.Alive && !m.Left }) {
			t.Errorf("the agent is not unreachable in %+v", all)
		}
	})
}

// lossyPackets drops the packets that are sent during an outage.
type lossyPackets struct {
	net.PacketConn
	outage *atomic.Bool
}

func (p lossyPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	if p.outage.Load() {
		return len(b), nil
	}
	return p.PacketConn.WriteTo(b, to)
}

// The hosts have several addresses, so their connections over TCP do not count as contact with the advertised ones.
func TestAnOutageOfUDPIsNotBlamedOnAnAddressThatHasWorked(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		var outage atomic.Bool
		lossy := func(bind netip.AddrPort) (sockets, error) {
			s, err := m.open(bind)
			s.packets = lossyPackets{s.packets, &outage}
			return s, err
		}
		keys := keyFile(t, key('a'))
		a := start(t, Options{Name: "a", Bind: "10.0.0.1:7946", Advertise: "10.0.1.1", KeyFile: keys, open: lossy, tune: usualTimes})
		m.route(a)
		b := start(t, Options{Name: "b", Bind: "10.0.0.2:7946", Advertise: "10.0.1.2", KeyFile: keys, open: lossy, tune: usualTimes, Join: join(a)})
		m.route(b)
		members(t, 2, a, b)
		time.Sleep(time.Minute)
		outage.Store(true)
		throughout(func() {
			if a.Problem() != nil || b.Problem() != nil {
				t.Fatalf("the members report %v and %v", a.Problem(), b.Problem())
			}
		})
	})
}

func TestOnlyAMemberWithEndpointsSaysThatEdgesMayNotReachThem(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		hidden := m.startAt(t, "hidden", "10.0.0.9", "192.168.0.2", m.startAt(t, "edge", "10.0.0.1", ""))
		hasProblem(t, hidden, "do not arrive there")
		if err := hidden.Problem(); strings.Contains(err.Error(), "endpoints") {
			t.Error(err)
		}
		announce(t, hidden, at("emqx", "192.168.0.2:1883")...)
		hasProblem(t, hidden, "so edges may not reach its endpoints either")
	})
}

// mutePackets drops all packets that are sent.
type mutePackets struct{ net.PacketConn }

func (mutePackets) WriteTo(b []byte, _ net.Addr) (int, error) { return len(b), nil }

func TestMembersThatReachEachOtherOnlyOverTCPAreNotTakenForOnesBehindNAT(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		withoutUDP := func(bind netip.AddrPort) (sockets, error) {
			s, err := m.open(bind)
			s.packets = mutePackets{s.packets}
			return s, err
		}
		keys := keyFile(t, key('a'))
		a := start(t, Options{Name: "a", Bind: "10.0.0.1:7946", KeyFile: keys, open: withoutUDP, tune: usualTimes})
		b := start(t, Options{Name: "b", Bind: "10.0.0.2:7946", KeyFile: keys, open: withoutUDP, tune: usualTimes, Join: join(a)})
		members(t, 2, a, b)
		throughout(func() {
			if a.Problem() != nil || b.Problem() != nil {
				t.Fatalf("the members report %v and %v", a.Problem(), b.Problem())
			}
		})
	})
}

func TestOnlyTheAddressesOfMembersAreRemembered(t *testing.T) {
	member, former, stranger := netip.MustParseAddrPort("10.0.0.1:7946"), netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("10.0.0.3")
	c := newContacts()
	c.watch(member.Addr())
	c.watch(former)
	c.received(member.Addr())
	c.prune(map[string]*Member{"a": {Addr: member}})
	c.received(stranger)
	if len(c.byIP) != 1 || !c.with(member.Addr()).works {
		t.Errorf("got %+v", c.byIP)
	}
}
