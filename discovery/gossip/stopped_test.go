package gossip

import (
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

const (
	stoppedAgentAddr = "10.0.0.2:7946"
	firstNode        = "10.1.0.1:1883"
	secondNode       = "10.1.0.2:1883"
	otherNode        = "10.1.0.3:1883"
)

// stopSite has an edge and an agent, which announces firstNode and secondNode.
type stopSite struct {
	t           *testing.T
	network     *memory
	log         *testlog.Buffer
	edge, agent *running
}

func withStopSite(t *testing.T, test func(*testing.T, *stopSite)) {
	inMemory(t, func(t *testing.T, m *memory) {
		s := &stopSite{t: t, network: m, log: new(testlog.Buffer)}
		s.edge = m.start(t, Options{
			Name: "edge", Bind: "10.0.0.1:7946", StateFile: filepath.Join(t.TempDir(), "state"), Log: slog.New(slog.NewTextHandler(s.log, nil)),
		})
		s.agent = s.start("agent", stoppedAgentAddr)
		announce(t, s.agent, at("emqx", firstNode, secondNode)...)
		sees(t, s.edge, "emqx", firstNode, secondNode)
		test(t, s)
	})
}

func (s *stopSite) start(name, bind string) *running {
	n := s.network.start(s.t, Options{Name: name, Bind: bind, Join: join(s.edge)})
	synctest.Sleep(2 * time.Second)
	return n
}

func (s *stopSite) stopAgent() {
	s.agent.stop()
	sees(s.t, s.edge, "emqx", firstNode+" suspected", secondNode+" suspected")
}

func (s *stopSite) agentAt(observer *running) Member {
	s.t.Helper()
	all := observer.Members()
	i := slices.IndexFunc(all, func(m Member) bool { return m.Name == s.agent.name })
	if i < 0 {
		s.t.Fatalf("%s does not list the agent: %+v", observer.name, all)
	}
	return all[i]
}

func TestAStoppedMemberKeepsItsEndpointsAndIsNotUnreachable(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		go s.edge.Watch(t.Context(), "emqx", func([]Endpoint) {})
		s.stopAgent()
		synctest.Sleep(2 * defaultSuspectLimit) // It was the only agent.
		sees(t, s.edge, "emqx", firstNode+" suspected", secondNode+" suspected")
		if m := s.agentAt(s.edge); m.Alive || !m.Left || !m.Stopped || !m.EndpointsInUse {
			t.Errorf("the agent = %+v, want it stopped with endpoints in use", m)
		}
		if s.log.Count("gossip member stopped") != 1 || s.log.Count("unreachable") != 0 {
			t.Errorf("the log must report one stop and no unreachable member:\n%s", s.log)
		}
	})
}

func TestAStopPublishesTheLastWithdrawal(t *testing.T) {
	for name, c := range map[string]struct {
		remaining []string
		first     string
	}{"one remains": {[]string{firstNode}, " suspected"}, "none remains": {nil, " left"}} {
		t.Run(name, func(t *testing.T) {
			withStopSite(t, func(t *testing.T, s *stopSite) {
				announce(t, s.agent, at("emqx", c.remaining...)...)
				s.agent.stop()
				sees(t, s.edge, "emqx", firstNode+c.first, secondNode+" left")
				if m := s.agentAt(s.edge); !m.Left || m.Stopped != (c.remaining != nil) {
					t.Errorf("the agent = %+v, want Stopped only with endpoints", m)
				}
			})
		})
	}
}

func TestAReturningMemberWithdrawsWhatItNoLongerAnnounces(t *testing.T) {
	for _, bind := range []string{stoppedAgentAddr, "10.0.0.2:7947", "10.0.0.9:7946"} {
		t.Run(bind, func(t *testing.T) {
			withStopSite(t, func(t *testing.T, s *stopSite) {
				s.stopAgent()
				lateEdge := s.start("late", "10.0.0.3:7946")
				next := s.start("agent", bind)
				for _, e := range []*running{s.edge, lateEdge} {
					sees(t, e, "emqx", firstNode+" suspected", secondNode+" suspected")
				}
				announce(t, next, at("emqx", firstNode, otherNode)...)
				for _, e := range []*running{s.edge, lateEdge} {
					sees(t, e, "emqx", firstNode, secondNode+" left", otherNode)
				}
				announce(t, next, at("emqx", otherNode)...)
				sees(t, s.edge, "emqx", firstNode+" left", secondNode+" left", otherNode)
			})
		})
	}
}

func TestAnEdgeWithTheNameOfAStoppedAgentDoesNotReplaceIt(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		s.stopAgent()
		announce(t, s.start("agent", "10.0.0.2:7947"))
		synctest.Sleep(time.Minute)
		sees(t, s.edge, "emqx", firstNode+" suspected", secondNode+" suspected")
	})
}

func TestAMemberThatStopsBeforeItsFirstAnnouncementWithdrawsNothing(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		s.stopAgent()
		next := s.start("agent", stoppedAgentAddr)
		if got := len(next.Orphans()); got != 2 {
			t.Errorf("the next process knows %d endpoints of the previous one, want 2", got)
		}
		next.stop()
		synctest.Sleep(time.Minute)
		sees(t, s.edge, "emqx", firstNode+" suspected", secondNode+" suspected")
	})
}

func TestARunningMemberCanWithdrawAnEndpointThatAStoppedOneHasToo(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		other := s.start("other", "10.0.0.3:7946")
		announce(t, other, at("emqx", firstNode)...)
		s.agent.stop()
		synctest.Sleep(2 * maintainInterval)
		announce(t, other)
		sees(t, s.edge, "emqx", firstNode+" left", secondNode+" suspected")
	})
}

func TestTheNodesOfARetiredHostDisappearInEitherOrder(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		go s.edge.Watch(t.Context(), "emqx", func([]Endpoint) {})
		announce(t, s.start("other", "10.0.0.3:7946"), at("emqx", otherNode)...)
		announce(t, s.agent, Announcement{Service: "emqx", Addr: firstNode, Health: Down}, Announcement{Service: "emqx", Addr: secondNode})
		s.agent.stop()
		sees(t, s.edge, "emqx", secondNode+" suspected", otherNode)
		s.edge.Failed("emqx", secondNode)
		sees(t, s.edge, "emqx", otherNode)
		if m := s.agentAt(s.edge); !m.Left || m.EndpointsInUse {
			t.Errorf("the agent = %+v, want it gone without endpoints in use", m)
		}
	})
}

func TestTheNodesOfTheLastRetiredHostDisappearToo(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		go s.edge.Watch(t.Context(), "emqx", func([]Endpoint) {})
		s.stopAgent()
		s.edge.Failed("emqx", firstNode)
		sees(t, s.edge, "emqx", secondNode+" suspected")
		s.edge.Failed("emqx", secondNode)
		sees(t, s.edge, "emqx")

		announce(t, s.start("agent", stoppedAgentAddr), at("emqx", firstNode)...)
		sees(t, s.edge, "emqx", firstNode)
	})
}

func TestAnEdgeThatStartsDuringALongStopLearnsTheWorkingEndpoints(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		s.stopAgent()
		for range 3 {
			synctest.Sleep(defaultSuspectLimit / 2)
			s.edge.Works("emqx", firstNode)
		}
		lateEdge := s.start("late", "10.0.0.3:7946")
		sees(t, lateEdge, "emqx", firstNode+" suspected", secondNode+" suspected")
		if m := s.agentAt(lateEdge); !m.Stopped || m.Addr.String() != stoppedAgentAddr {
			t.Errorf("the agent = %+v, want it stopped at its address", m)
		}
	})
}

func TestARestartedEdgeRemembersAStop(t *testing.T) {
	withStopSite(t, func(t *testing.T, s *stopSite) {
		s.stopAgent()
		must.Succeed(t, s.edge.Stop(t.Context()))
		s.edge.kill()
		s.edge = s.network.start(t, Options{Name: "edge", Bind: "10.0.0.1:7946", StateFile: s.edge.o.StateFile})
		sees(t, s.edge, "emqx", firstNode+" suspected", secondNode+" suspected")
		if m := s.agentAt(s.edge); !m.Stopped {
			t.Errorf("the agent = %+v, want it stopped", m)
		}
	})
}

// After an upgrade, memberlist lists the previous process as alive for some more seconds.
func TestAStopRightAfterAnUpgradeWithdrawsNothing(t *testing.T) {
	c, addr := idle(t, "edge").catalog, netip.MustParseAddrPort(stoppedAgentAddr)
	endpoint := must.Value(at("emqx", firstNode)[0].resolve(addr.Addr()))(t)
	for _, name := range []string{"agent~1", "agent~2"} {
		c.memberJoined(name, addr, noon)
		c.putSet(wireSet{origin: name, seq: 1, announcements: []announcement{endpoint}}, noon)
	}
	c.members["agent~2"].Stopped = true
	c.memberGone("agent~2", noon)
	c.releaseAdoptedEndpoints()
	if got := mergeAnnouncements(c, "emqx"); !got[endpoint.addr].Stopped {
		t.Errorf("endpoints = %+v, want %s of the stopped member", got, firstNode)
	}
}
