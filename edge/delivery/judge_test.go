package delivery

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// model plays rounds without connections. Its nodes are called 1, 2, and so on.
type model struct {
	t      *testing.T
	config Config
	names  []string
	states map[string]connState // Of the nodes whose state is not open.
	loses  func(from, to string) bool
	rounds rounds
	judge  judge
	result *Result

	delivered int // In the latest round.
}

func newModel(t *testing.T, nodes int) *model {
	m := &model{
		t: t, config: Config{Policy: Close, Pool: balancer.New("emqx", balancer.Options{})}, states: make(map[string]connState),
		loses: isolating(), judge: judge{nodes: make(map[string]*Judgement)},
	}
	m.resize(nodes)
	return m
}

// healthyModel returns a model whose nodes have passed for long enough to get small rounds.
func healthyModel(t *testing.T, nodes int) *model {
	m := newModel(t, nodes)
	m.play(2 * verdictRounds)
	m.want("")
	return m
}

func (m *model) resize(nodes int) {
	m.names = nil
	var endpoints []balancer.Endpoint
	for i := range nodes {
		m.names = append(m.names, strconv.Itoa(i+1))
		endpoints = append(endpoints, balancer.Endpoint{Addr: m.names[i]})
	}
	m.config.Pool.Update(endpoints)
	m.config.Known = func() []balancer.Endpoint { return endpoints }
	m.judge.setNodes(m.names)
}

func (m *model) drain(names ...string) {
	m.config.Pool.SetDrains(func(addr, _, _ string) (string, bool) { return "drained", slices.Contains(names, addr) })
}

// isolating loses the messages between some nodes and the others.
func isolating(side ...string) func(from, to string) bool {
	return func(from, to string) bool { return slices.Contains(side, from) != slices.Contains(side, to) }
}

func (m *model) play(rounds int) {
	for range rounds {
		m.delivered = 0
		seen := make(map[string]observation)
		for _, to := range m.names {
			o := observation{state: open, heard: make(map[string]bool)}
			if c, found := m.states[to]; found {
				o.state, o.err = c, errors.New("failed")
			}
			for _, from := range m.names {
				_, absent := m.states[from]
				if hub := m.rounds.hub; o.state == open && !absent && (hub == "" || hub == from || hub == to) && !m.loses(from, to) {
					o.heard[from] = true
					m.delivered++
				}
			}
			seen[to] = o
		}
		m.rounds.end(seen)
		m.judge.updateVerdicts(&m.rounds, seen)
		m.result = newResult("emqx", &m.config, nodesOf(m.config.Known()), m.judge.nodes)
	}
}

// restart lets a node be down for a round.
func (m *model) restart(name string) {
	m.judge.markRestarted(name)
	m.states[name] = unreachable
	m.play(1)
	delete(m.states, name)
}

// want checks the nodes that do not pass. An asterisk marks those that are withheld, and a second one those whose clients are evicted.
func (m *model) want(text string) {
	m.t.Helper()
	var got []string
	for _, n := range m.result.Nodes {
		word := n.Name + ":" + string(n.Verdict)
		if n.Withheld {
			word += "*"
		}
		if _, evict := m.result.Outside("", n.Name); evict {
			word += "*"
		}
		if word != n.Name+":passes" {
			got = append(got, word)
		}
	}
	if strings.Join(got, " ") != text {
		m.t.Fatalf("got %q, want %q", got, text)
	}
}

func TestANodeIsOutsideAfterThreeRoundsAndBackAfterThree(t *testing.T) {
	for name, fault := range map[string]struct {
		loses  func(from, to string) bool
		reason string
	}{
		"alone":        {isolating("2"), "messages between it and 1, "},
		"hears nobody": {func(from, to string) bool { return to == "2" && from != to }, "messages from 1, "},
		"is not heard": {func(from, to string) bool { return from == "2" && from != to }, "its messages do not reach 1, "},
	} {
		for _, nodes := range []int{3, 4, 50} {
			t.Run(fmt.Sprint(name, " of ", nodes), func(t *testing.T) {
				m := healthyModel(t, nodes)
				m.loses = fault.loses
				m.play(2)
				m.want("")
				m.play(1)
				m.want("2:outside**")
				if err := m.result.problem(); err == nil || !strings.Contains(err.Error(), "node 2 is outside its cluster: "+fault.reason) {
					t.Errorf("the problem is %v", err)
				}
				m.play(60)
				m.want("2:outside**")
				m.loses = isolating()
				m.play(2)
				m.want("2:outside**")
				m.play(1)
				m.want("")
			})
		}
	}
}

func TestEachPolicyDoesWhatItSays(t *testing.T) {
	for policy, want := range map[Policy]string{Report: "3:outside", Avoid: "3:outside*", Close: "3:outside**"} {
		m := healthyModel(t, 3)
		m.config.Policy, m.loses = policy, isolating("3")
		m.play(3)
		m.want(want)
	}
}

func TestADoubtIsOnlyReported(t *testing.T) {
	for name, c := range map[string]struct {
		nodes int
		fault func(*model)
		want  string
	}{
		"two nodes":    {2, func(m *model) { m.loses = isolating("1") }, "1:split 2:split"},
		"equal halves": {4, func(m *model) { m.loses = isolating("1", "2") }, "1:split 2:split 3:split 4:split"},
		"a node that is down counts": {4, func(m *model) { m.states["1"], m.loses = unreachable, isolating("4") },
			"1:down 2:split 3:split 4:split"},
		"one broken link": {5, func(m *model) {
			m.loses = func(from, to string) bool { return from == "1" && to == "2" }
		}, "1:split 2:split"},
		"a refused login": {3, func(m *model) { m.states["3"] = refused }, "3:unchecked"},
		"a stalled login": {3, func(m *model) { m.states["3"] = loggingIn }, "3:unchecked"},
		"a refused topic": {3, func(m *model) { m.loses = func(from, _ string) bool { return from == "3" } }, "3:unchecked"},
		"one would carry the load of three": {5, func(m *model) {
			m.drain("1", "2")
			m.loses = isolating("4", "5")
		}, "4:outside 5:outside"},
	} {
		t.Run(name, func(t *testing.T) {
			m := healthyModel(t, c.nodes)
			c.fault(m)
			m.play(10)
			m.want(c.want)
			if m.result.problem() == nil {
				t.Error("there is no problem")
			}
		})
	}
}

func TestDrainedNodesBelongToTheMajority(t *testing.T) {
	m := healthyModel(t, 3)
	m.drain("1")
	m.loses = isolating("3")
	m.play(3)
	m.want("3:outside**")
	m.drain("1", "2")
	m.play(1)
	m.want("3:outside**") // The pool uses it as a last resort, and evictions pause.
	if err := m.result.problem(); !strings.Contains(err.Error(), "it gets new clients because no other node is up") {
		t.Errorf("the problem is %v", err)
	}
}

func TestTheLossOfTheMajorityEndsAnExclusionAtOnce(t *testing.T) {
	m := healthyModel(t, 3)
	m.loses = isolating("3")
	m.play(3)
	m.restart("1")
	m.want("1:down 3:outside")
}

func TestANodeThatIsDownIsNotSaidToWaitForTheOtherNodes(t *testing.T) {
	m := healthyModel(t, 3)
	m.restart("3")
	m.want("3:down*")
	if got := m.result.reasonInCheckedPool(balancer.Endpoint{Addr: "3"}); got == "" || strings.Contains(got, reasonUntested) {
		t.Errorf("a node that is down is excluded for %q, want only the error of its connection", got)
	}
	m.loses = isolating("3")
	m.play(1)
	if got := m.result.reasonInCheckedPool(balancer.Endpoint{Addr: "3"}); got != reasonUntested {
		t.Errorf("a node that is up again is excluded for %q, want %q", got, reasonUntested)
	}
}

func TestANewOrRestartedNodeIsWithheldUntilItIsHeard(t *testing.T) {
	for _, nodes := range []int{2, 3, 50} {
		last := strconv.Itoa(nodes)
		for name, appear := range map[string]func() *model{
			"restarted": func() *model {
				m := healthyModel(t, nodes)
				m.restart(last)
				m.want(last + ":down*")
				return m
			},
			"new": func() *model {
				m := healthyModel(t, nodes-1)
				if m.result.reasonInCheckedPool(balancer.Endpoint{Addr: last}) == "" || m.result.reasonIfWithheld(balancer.Endpoint{Addr: last}) != "" {
					t.Error("an endpoint that the check has not seen yet must be withheld, but only in the upstream of the check")
				}
				m.resize(nodes)
				return m
			},
		} {
			t.Run(fmt.Sprint(name, " of ", nodes), func(t *testing.T) {
				m := appear()
				m.t, m.loses = t, isolating(last)
				m.play(1)
				m.want(last + ":waiting*")
				m.play(10)
				m.want(map[bool]string{true: "1:split 2:split*", false: last + ":outside**"}[nodes == 2])
				m.loses = isolating()
				m.play(3)
				m.want("")

				m = appear()
				m.t, m.states[last] = t, refused
				m.play(1)
				m.want(last + ":unchecked*") // A node that has not joined has no users.
			})
		}
	}
}

func TestARestartedNodeIsNotWithheldWithoutAnotherInService(t *testing.T) {
	m := healthyModel(t, 3)
	m.drain("1", "2")
	m.restart("3")
	m.want("3:down")
}

func TestOfTwoNodesNeitherIsWithheldAfterAStart(t *testing.T) {
	m := newModel(t, 2)
	m.loses = isolating("1")
	m.play(10)
	m.want("1:split 2:split")
}

func TestOfTwoNodesAnUntrustedOneDoesNotWithholdTheOther(t *testing.T) {
	t.Run("both have restarted", func(t *testing.T) {
		m := healthyModel(t, 2)
		m.loses = isolating("2")
		m.restart("1")
		m.restart("2")
		m.play(10)
		m.want("1:split 2:split")
	})
	t.Run("the first can no longer be checked", func(t *testing.T) {
		m := healthyModel(t, 2)
		m.loses = isolating("2")
		m.restart("2")
		m.play(10)
		m.want("1:split 2:split*")
		m.states["1"] = refused
		m.play(1)
		m.want("1:unchecked 2:split")
	})
}

func TestVerdictsLastWhileLoginsStall(t *testing.T) {
	m := healthyModel(t, 3)
	m.loses = isolating("3")
	m.play(3)
	m.rounds, m.states = rounds{}, map[string]connState{"1": loggingIn, "2": loggingIn} // This is what the next process finds in a partition.
	m.play(maxStalledRounds)
	m.want("3:outside**")
	m.play(verdictRounds)
	m.want("1:unchecked 2:unchecked")
}

func TestALargeClusterGetsTwoMessagesForEachNodeInARound(t *testing.T) {
	m := healthyModel(t, 50)
	m.loses = isolating("7")
	m.play(2 * verdictRounds)
	for range 100 {
		if m.play(1); m.delivered > 2*50 {
			t.Fatalf("%d messages were delivered in a round", m.delivered)
		}
	}
	m.loses = func(from, to string) bool { return from == "20" && to == "30" }
	m.play(60)
	m.want("20:split 30:split")
}

// Whatever happens, a node of the larger side is never evicted, and the smaller side is within three rounds.
func TestSimulatedPartitionsNeverEvictTheMajority(t *testing.T) {
	seeds := uint64(15)
	if testneed.Long() {
		seeds = 100
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		m := healthyModel(t, 3+r.IntN(20))
		side := make(map[string]bool)
		for range 1 + r.IntN((len(m.names)-1)/2) {
			side[m.names[r.IntN(len(m.names))]] = true
		}
		m.play(r.IntN(20))
		m.loses = isolating(slices.Collect(maps.Keys(side))...)
		for round := 1; round < 30; round++ {
			m.play(1)
			for _, n := range m.result.Nodes {
				if n.Withheld && !side[n.Name] || round > verdictRounds && side[n.Name] && !n.Withheld {
					t.Fatalf("seed %d, round %d: %+v, with %v cut off", seed, round, n, side)
				}
			}
		}
	}
}
