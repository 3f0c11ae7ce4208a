package edge

import (
	"slices"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

func TestAnEdgeAndAnAgentWithTheDefaultPortsHaveDifferentIdentities(t *testing.T) {
	c := &configs.Config{Admin: configs.Admin{Bind: "127.0.0.1:9901"}, Gossip: &configs.Gossip{Bind: "0.0.0.0:7946"}}
	if got := containerIdentity(c, "").Addresses; !slices.Equal(got, []string{"0.0.0.0:7946"}) {
		t.Errorf("an agent has %v", got)
	}
	c.Listeners = map[string]*configs.Listener{"mqtt": {Bind: []string{"0.0.0.0:8883", "127.0.0.1:0"}}}
	if got := containerIdentity(c, "").Addresses; !slices.Equal(got, []string{"0.0.0.0:8883"}) {
		t.Errorf("an edge has %v", got)
	}
}
