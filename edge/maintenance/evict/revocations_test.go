package evict

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

func TestANewCRLClosesRevokedClientsAtOnceWithOneScan(t *testing.T) {
	r := newRig(t)
	conns := r.connect("a:1", 4)
	r.broken["emqx"], r.conditions.Upgrading = true, true // The guard does not apply.
	r.goals = Stopping([]Goal{Revocations(1)}, nil)
	r.run(time.Minute)

	conns[1].info.State, conns[2].info.State = served.Connecting, served.Closing
	for _, c := range conns[:3] {
		c.revoked = true
	}
	r.goals = []Goal{Revocations(2)}
	r.run(time.Minute)
	for i, c := range conns[:3] {
		if c.reason != reason.Revoked || c.closedAt != time.Minute {
			t.Errorf("connection %d was closed after %v with the reason %q", i, c.closedAt, c.reason)
		}
	}
	r.wantOpen("a:1", 1)
	if r.scans != 2 {
		t.Errorf("%d scans, want one for each version", r.scans)
	}
}
