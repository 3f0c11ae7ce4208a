package gossip

import (
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// machine is a host in a network in memory. It has one address, and a loopback of its own.
type machine struct {
	ip       netip.Addr
	loopback *memory
}

func (m *memory) machine(ip string) machine {
	return machine{netip.MustParseAddr(ip), &memory{hosts: make(map[string]*memoryHost), outer: m}}
}

// start runs a node that listens on both addresses of the machine.
func (m machine) start(t *testing.T, port uint16, o Options) *running {
	t.Helper()
	o.Bind, o.KeyFile = netip.AddrPortFrom(m.ip, port).String(), keyFile(t, key('a'))
	o.ownAddresses = func() []netip.Addr { return []netip.Addr{m.ip} }
	o.tune = usualTimes
	o.open = func(bind netip.AddrPort) (sockets, error) {
		s, err := m.loopback.open(bind)
		host := m.loopback.host(bind.String())
		m.loopback.attach(netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port), host)
		m.loopback.outer.attach(bind, host)
		return s, err
	}
	return start(t, o)
}

// startOnLoopback runs an edge and an agent as `init --gossip 127.0.0.1` configures them.
func (m machine) startOnLoopback(t *testing.T) (edge, agent *running) {
	t.Helper()
	edge = m.start(t, 7946, Options{Name: "edge", Advertise: "127.0.0.1"})
	agent = m.start(t, 7947, Options{Name: "agent", Advertise: "127.0.0.1", Join: join(edge)})
	announce(t, agent, at("emqx", ":1883")...)
	sees(t, edge, "emqx", "127.0.0.1:1883")
	return edge, agent
}

func foreignHosts(n *running) (hosts []string) {
	for _, m := range n.Members() {
		if m.Foreign && !m.Left {
			hosts = append(hosts, m.Host)
		}
	}
	return hosts
}

func TestTheLoopbackEndpointsOfAnotherHostAreReportedAndNotUsed(t *testing.T) {
	for _, advertise := range []string{"10.0.0.2", "127.0.0.1"} {
		inMemory(t, func(t *testing.T, m *memory) {
			first, _ := m.machine("10.0.0.1").startOnLoopback(t)
			other := m.machine("10.0.0.2")
			o := Options{Name: "second", Advertise: advertise, Join: []string{"10.0.0.1:7946"}, StateFile: filepath.Join(t.TempDir(), "state")}
			for range 2 { // The second run begins with the state file.
				second := other.start(t, 7946, o)
				throughout(func() {
					if got := known(second, "emqx"); got != nil {
						t.Fatalf("the second edge at %s has the endpoints %q, want none", advertise, got)
					}
				})
				if got := foreignHosts(second); !slices.Contains(got, "agent") {
					t.Errorf("foreign members = %q, want the agent among them", got)
				}
				reporter := first
				if second.Addr().Addr().IsLoopback() {
					reporter = second
				}
				hasProblem(t, reporter, "this host advertises the loopback address 127.0.0.1:7946")
				second.kill()
			}
		})
	}
}

func TestAnAgentOnAnotherHostsLoopbackDoesNotReplaceTheLocalOne(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		edge, _ := m.machine("10.0.0.1").startOnLoopback(t)
		other := m.machine("10.0.0.2").start(t, 7947, Options{Name: "other", Advertise: "127.0.0.1", Join: []string{"10.0.0.1:7946"}})
		announce(t, other, at("emqx", ":1884")...)
		throughout(func() {
			if got := Usable(edge.Endpoints("emqx")); len(got) != 1 || got[0].Addr != "127.0.0.1:1883" {
				t.Fatalf("usable endpoints = %v, want only the local one", got)
			}
		})
	})
}

func TestMembersOfOneHostMayMixLoopbackAndOtherAddresses(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		host := m.machine("10.0.0.1")
		first, agent := host.startOnLoopback(t)
		second := host.start(t, 7948, Options{Name: "second", Join: []string{"10.0.0.1:7946"}})
		sees(t, second, "emqx", "127.0.0.1:1883")
		throughout(func() {
			for _, n := range []*running{first, second, agent} {
				if err, foreign := n.Problem(), foreignHosts(n); err != nil || foreign != nil {
					t.Fatalf("%s has the problem %v and the foreign members %q, want none", n.name, err, foreign)
				}
			}
		})
	})
}

func TestALoopbackEndpointEndsWithoutAWithdrawalWhenItsHostAdvertisesAnAddress(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		host := m.machine("10.0.0.1")
		edge, agent := host.startOnLoopback(t)
		agent.kill()
		agent = host.start(t, 7947, Options{Name: "agent", Join: join(edge)})
		announce(t, agent, Announcement{Service: "emqx", Addr: ":1883", Health: Down})
		time.Sleep(time.Minute)
		sees(t, edge, "emqx", "10.0.0.1:1883", "127.0.0.1:1883 suspected")

		announce(t, agent, at("emqx", ":1883")...)
		for range 60 { // This outlasts the old member's set.
			time.Sleep(15 * time.Second)
			if got := known(edge, "emqx"); !slices.Equal(got, []string{"10.0.0.1:1883"}) {
				t.Fatalf("endpoints = %q, want only the new address", got)
			}
		}
	})
}

// Members that start at about the same time give their probes the same numbers.
func TestAStrayResponseDoesNotMakeAForeignMemberLocal(t *testing.T) {
	for i := range 40 {
		inMemory(t, func(t *testing.T, m *memory) {
			m.machine("10.0.0.1").startOnLoopback(t)
			time.Sleep(time.Duration(i) * 130 * time.Millisecond)
			second := m.machine("10.0.0.2").start(t, 7946, Options{Name: "second", Join: []string{"10.0.0.1:7946"}})
			time.Sleep(20 * time.Second)
			if got := foreignHosts(second); !slices.Equal(got, []string{"agent", "edge"}) {
				t.Errorf("foreign members = %q, want the agent and the edge", got)
			}
		})
	}
}
