package terminal

import (
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
)

func TestTheEffectOfAShareIsASentence(t *testing.T) {
	for want, r := range map[string]admin.Rerouting{
		"front: 20% of the clients go to new, instead of 5%; 12,000 clients move over 10m, on 3 edges": {Share: 20, Before: 5, Clients: 12_000, Over: 600, Edges: 3},
		"front: 0.5% of the clients go to new; no connected client has to move, on 1 edge":             {Share: 0.5, Before: 0.5, Over: 600, Edges: 1},
		"front: 0% of the clients go to new, instead of 5%; 1 client moves now, on 1 edge":             {Before: 5, Clients: 1, Edges: 1},
	} {
		r.Listener, r.Upstream = "front", "new"
		if got := Rerouted(r); got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}
