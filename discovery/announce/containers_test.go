package announce

import (
	"testing"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

func TestTheEMQXNameOfAContainerReachesTheEdgeAndDoesNotRenameItsNode(t *testing.T) {
	sent := announcing(t).containerEntry(docker.Container{Name: "blue", EMQXName: "emqx1@10.0.0.5"}, unchecked(":1883")).announcement()
	got := Interpret(gossip.Endpoint{Facts: sent.Facts, Host: "host"})
	if got.EMQXName != "emqx1@10.0.0.5" || got.Node != "blue@host" || got.Name != "blue" {
		t.Errorf("endpoint = %+v, want blue of the node blue@host, with the EMQX name emqx1@10.0.0.5", got.Endpoint)
	}
}
