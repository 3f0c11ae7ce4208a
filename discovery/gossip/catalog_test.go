package gossip

import (
	"fmt"
	"net/netip"
	"testing"
)

// announcementsFrom returns count different announcements, with consecutive ports from firstPort on.
func announcementsFrom(firstPort, count int) []announcement {
	all := make([]announcement, count)
	for i := range all {
		all[i] = announcement{service: "emqx", addr: netip.AddrPortFrom(netip.MustParseAddr("10.9.0.2"), uint16(firstPort+i)), weight: 1}
	}
	return all
}

func TestADeltaOverALimitCountsAsOneRefusal(t *testing.T) {
	for name, test := range map[string]struct {
		hosts, endpointsEach int    // What the catalog holds before the delta.
		origin               string // The host that adds one endpoint.
	}{
		"endpoints of one host":  {1, maxAnnouncements, "host0~1"},
		"endpoints of all hosts": {maxAllAnnouncements / maxAnnouncements, maxAnnouncements, "new~1"},
		"hosts":                  {maxSets, 1, "new~1"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			for i := range test.hosts {
				origin := fmt.Sprintf("host%d~1", i)
				d.seqs[origin] = 1
				if !d.c.putSet(wireSet{origin: origin, seq: 1, announcements: announcementsFrom(1, test.endpointsEach)}, d.now) {
					t.Fatalf("the set of %s was refused, although it is within the limits", origin)
				}
			}

			known := d.seqs[test.origin]
			oneMore := delta{origin: test.origin, from: known, to: known + 1, changed: announcementsFrom(60000, 1)}
			if isNew, mustFetch := d.c.applyDelta(oneMore, d.now); isNew || mustFetch {
				t.Errorf("patch returned %v, %v for a delta over the limit", isNew, mustFetch)
			}
			if got := d.c.refusals.snapshot()[refusedTooMany]; got != 1 {
				t.Errorf("%d refusals were counted, want 1", got)
			}
			if want := test.hosts * test.endpointsEach; d.c.announcementCount != want {
				t.Errorf("the catalog holds %d announcements, want %d as before", d.c.announcementCount, want)
			}
		})
	}
}
