package delivery

import (
	"slices"
	"testing"
)

func TestOnlyConnectedNodesOfTheClusterVouchForTheAccount(t *testing.T) {
	c := New(Options{})
	add := func(node string, verdict Verdict, seen observation) *link {
		l := &link{node: node, addresses: []string{node}, seen: seen}
		c.linkByIndex = append(c.linkByIndex, l)
		c.judge.nodes[node] = &Judgement{Verdict: verdict}
		return l
	}
	connected := observation{state: open}
	refusing := add("refusing:1883", Passes, connected)
	add("outside:1883", Outside, connected)
	add("unconnected:1883", Passes, observation{state: unreachable})
	add("waiting:1883", Waiting, connected)
	add("passing:1883", Passes, connected)
	if got, want := c.witnesses(refusing), []string{"passing:1883", "waiting:1883"}; !slices.Equal(got, want) {
		t.Errorf("the account is tried at %v, want %v", got, want)
	}
}
