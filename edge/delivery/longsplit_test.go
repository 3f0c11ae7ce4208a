package delivery

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// splitModel returns a model that has just found node 2 outside.
func splitModel(t *testing.T, nodes int, policy Policy) *model {
	m := healthyModel(t, nodes)
	m.config.Policy = policy
	m.loses = isolating("2")
	m.play(verdictRounds)
	return m
}

func TestEachPolicyActsOnAShortAndOnALongSplit(t *testing.T) {
	for policy, want := range map[Policy]struct{ short, long, saysFirst, saysLater string }{
		Report:         {"2:outside", "2:outside", "it still gets clients", "it still gets clients"},
		Avoid:          {"2:outside*", "2:outside*", "it gets no new clients (", "it gets no new clients ("},
		AvoidThenClose: {"2:outside*", "2:outside**", "will be moved once this has lasted a minute", "its clients are moved"},
		Close:          {"2:outside**", "2:outside**", "its clients are moved", "its clients are moved"},
	} {
		t.Run(string(policy), func(t *testing.T) {
			for _, nodes := range []int{3, 15} {
				m := splitModel(t, nodes, policy)
				m.play(longSplitRounds - 2)
				m.want(want.short)
				before := m.result
				m.play(1)
				m.want(want.long)
				if wakes := m.result.changesExclusions(before); wakes != (policy == AvoidThenClose) {
					t.Errorf("the reconciler is woken after a minute: %t", wakes)
				}
				first, later := before.problem().Error(), m.result.problem().Error()
				if !strings.Contains(first, want.saysFirst) || !strings.Contains(later, want.saysLater) {
					t.Errorf("the problem is %q and later %q, want %q and %q", first, later, want.saysFirst, want.saysLater)
				}
			}
		})
	}
}

func TestASplitThatHealsInTimeMovesNobodyAndALaterOneStartsAnew(t *testing.T) {
	m := splitModel(t, 3, AvoidThenClose)
	m.play(longSplitRounds - 2)
	m.loses = isolating()
	m.play(verdictRounds - 1)
	m.want("2:outside*")
	m.play(1)
	m.want("")
	m.loses = isolating("2")
	m.play(longSplitRounds)
	m.want("2:outside*")
	m.play(verdictRounds)
	m.want("2:outside**")
	m.loses = isolating()
	m.play(verdictRounds)
	m.want("")
}

func TestASplitIsNotEndedByOneMessageThatArrives(t *testing.T) {
	m := splitModel(t, 3, AvoidThenClose)
	for range 3 {
		m.loses = isolating()
		m.play(1)
		m.loses = isolating("2")
		m.play(longSplitRounds / 3)
	}
	m.want("2:outside**")
}

func TestALongSplitIntoHalvesMovesNobody(t *testing.T) {
	m := healthyModel(t, 4)
	m.config.Policy, m.loses = AvoidThenClose, isolating("1", "2")
	m.play(2 * longSplitRounds)
	m.want("1:split 2:split 3:split 4:split")
	m.loses = isolating("2") // One node rejoins a little later than the other.
	m.play(verdictRounds)
	m.want("2:outside*")
}

func TestTheLengthOfASplitSurvivesAnUpgrade(t *testing.T) {
	const half = longSplitRounds / 2
	m := splitModel(t, 3, AvoidThenClose)
	m.play(half - 1)
	o := Options{Upstream: "emqx"}
	must.Succeed(t, json.Unmarshal(must.Value(json.Marshal(m.judge.nodes))(t), &o.Before))
	m.judge, m.rounds = New(o).judge, rounds{}
	m.play(half - 1)
	m.want("2:outside*")
	m.play(1)
	m.want("2:outside**")
}
