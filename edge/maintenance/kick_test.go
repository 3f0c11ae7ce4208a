package maintenance_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/proxy/group"
)

func TestAKickDoesNotTakeASilentEdgeForOneWithoutClients(t *testing.T) {
	w := newWorld(1, false)
	w.settle()
	synctest.Test(t, func(t *testing.T) { // Nothing delivers the messages.
		k, err := w.edges[0].process.coordinator.Kick(context.Background(), group.Filter{Username: "nobody"}, maintenance.KickOptions{DryRun: true})
		if err != nil || len(k.Edges) != edgeCount || k.Edges[0].State != maintenance.Complete || k.Edges[1].State != maintenance.Silent {
			t.Errorf("got %+v, %v", k, err)
		}
	})
}
