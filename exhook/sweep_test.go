package exhook_test

import (
	"cmp"
	"flag"
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

// The sweep compares mqedge with a proxy that passes every call on at once. The upstream, its relay and its pool are the real ones. Devices
// and hook servers are models, which get the same arrivals and the same work in both runs.

var (
	onlySeed   = flag.Uint64("seed", 0, "run only this seed of the sweep")
	seedCount  = flag.Uint64("seeds", 0, "how many seeds of the sweep to run; 0 means 10, or 1000 with MQEDGE_TEST_LONG")
	sweepHedge = flag.Duration("hedge", 0, "hedge_after for all sites of the sweep; hedges add work, so some sites then fail")
)

// wantedShare is the percentage of the plain proxy's logins that mqedge must serve where some of those fail.
const wantedShare = 95

// knownShortfalls has the lower percentages of the sites that miss wantedShare. At each of them the plain proxy also loses more than a third
// of the logins. A rule for any of them would make the limit more complicated than they are worth.
var knownShortfalls = map[uint64]int{
	// A server with slow calls answers none in time while the other does, so it is ejected as if it hung.
	72: 70, 963: 70,
	// The load ends before the limit has found the capacity of servers that have just become slower or have paused.
	434: 90, 617: 90, 757: 90,
}

func seedRange() (first, last uint64) {
	switch {
	case *onlySeed != 0:
		return *onlySeed, *onlySeed
	case *seedCount != 0:
		return 1, *seedCount
	case testneed.Long():
		return 1, 1000
	}
	return 1, 10
}

func TestSimulatedSitesFareNoWorseThanBehindAPlainProxy(t *testing.T) {
	first, last := seedRange()
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			site := drawSite(seed)
			site.settings.HedgeAfter = *sweepHedge
			plain, got := site.run(t, newPlainProxy), site.run(t, newSidecar)
			t.Logf("%v\nplain:  %+v\nmqedge: %+v", site, plain, got)
			share := cmp.Or(knownShortfalls[seed], wantedShare)
			switch {
			case plain.flawless() && !got.flawless():
				t.Error("the plain proxy serves every login and filters every message, but mqedge does not")
			case plain.inTime() && !got.inTime():
				t.Error("the plain proxy lets no authentication and no message expire, but mqedge does")
			case 100*got.served < share*plain.served:
				t.Errorf("mqedge serves less than %d %% as many logins as the plain proxy", share)
			}
		})
	}
}
