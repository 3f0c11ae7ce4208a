package gossip

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestForgetSelectsOnlyMembersThatAreGone(t *testing.T) {
	member := func(name, addr, state string) Member {
		host, _, _ := cutName(name)
		return Member{Name: name, Host: host, Addr: netip.MustParseAddrPort(addr), Alive: state == "alive", Left: state == "left", Unconfirmed: state == "unconfirmed"}
	}
	all := []Member{
		member("both~1", "10.0.0.1:1", "left"), member("both~2", "10.0.0.1:1", "dead"), member("both~3", "10.0.0.1:2", "dead"),
		member("clone~1", "10.0.0.2:1", "dead"), member("clone~2", "10.0.0.3:1", "alive"),
		member("moved~1", "10.0.0.4:1", "left"), member("moved~2", "10.0.0.5:1", "alive"),
		member("restored~1", "10.0.0.6:1", "unconfirmed"), member("stopped~1", "10.0.0.7:1", "left"),
	}
	for which, want := range map[string]string{
		"both": "both~3 both~2", "10.0.0.1": "both~3 both~2", "10.0.0.1:2": "both~3", "both~2": "both~2", "clone": "clone~1", "stopped": "stopped~1",
	} {
		gone, err := selectGone(all, which)
		if !slices.EqualFunc(gone, strings.Fields(want), func(m Member, name string) bool { return m.Name == name }) {
			t.Errorf("%s selects %v (%v), want %s", which, gone, err, want)
		}
	}
	for which, want := range map[string]string{"moved": "is alive", "10.0.0.3": "is alive", "restored": "may be alive", "bot": "unknown"} {
		if _, err := selectGone(all, which); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error for %s is %v, want %q", which, err, want)
		}
	}
}

// killAndForget kills a member, and forgets it on a node once that has found it dead.
func killAndForget(t *testing.T, member, on *running) {
	t.Helper()
	before := on.Stats().Members
	member.kill()
	members(t, before-1, on)
	_, err := on.Forget(member.Name(), time.Now())
	must.Succeed(t, err)
}

func hasForgotten(n *Node, member *running) bool {
	return slices.ContainsFunc(n.Members(), func(m Member) bool { return m.Name == member.Name() && m.Forgotten })
}

func TestForgettingCoversEarlierProcessesButNotLaterOnes(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		edge := m.startAt(t, "edge", "10.0.0.1", "")
		first := m.startAt(t, "agent", "10.0.0.2", "", edge)
		members(t, 2, edge)
		known, err := edge.Known()
		must.Succeed(t, err)
		first.kill()
		members(t, 1, edge)
		second := m.startAt(t, "agent", "10.0.0.2", "", edge)
		members(t, 2, edge)
		killAndForget(t, second, edge)
		if _, dead := edge.joinTargets(nil, false); !slices.Contains(dead, second.Addr()) {
			t.Error("the node no longer tries to reach the forgotten member")
		}

		away := resumed(t, known)
		sendState(edge.Node, away)
		if !hasForgotten(away, first) {
			t.Errorf("a node that knows only the first process has %+v", away.Members())
		}

		third := m.startAt(t, "agent", "10.0.0.2", "", edge)
		members(t, 2, edge)
		third.kill()
		members(t, 1, edge)
		if hasForgotten(edge.Node, third) {
			t.Error("a later process with the same name and address is forgotten too")
		}
	})
}

func TestOnlyASignOfLifeEndsForgetting(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		edge := m.startAt(t, "edge", "10.0.0.1", "")
		agent := m.startAt(t, "agent", "10.0.0.2", "", edge)
		members(t, 2, edge, agent)
		node := &memberlist.Node{Name: agent.Name(), Addr: agent.Addr().Addr().AsSlice(), Port: agent.Addr().Port()}
		killAndForget(t, agent, edge)
		events := delegate{edge.Node}
		for _, responds := range []bool{false, true} {
			events.NotifyJoin(node)
			if responds {
				events.NotifyPingComplete(node, 0, nil)
			}
			events.NotifyLeave(node)
			if got := hasForgotten(edge.Node, agent); got == responds {
				t.Errorf("responded = %v, but forgotten = %v", responds, got)
			}
		}
	})
}

func TestTheLastMemberHasNoProblemOnceItHasForgottenTheOneThatItJoins(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		const alone = "no other gossip member can be reached"
		first := m.startAt(t, "first", "10.0.0.1", "")
		last := m.startAt(t, "last", "10.0.0.2", "", first)
		members(t, 2, last)
		first.kill()
		hasProblem(t, last, alone)
		_, err := last.Forget("first", time.Now())
		must.Succeed(t, err)
		must.Succeed(t, last.Problem())

		// A node that knows no member cannot tell whether there are others.
		stranded := m.startAt(t, "stranded", "10.0.0.3", "", first)
		sendState(last.Node, stranded.Node)
		hasProblem(t, stranded, alone)
	})
}
