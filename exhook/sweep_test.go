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
	seedCount  = flag.Uint64("seeds", 0, "how many seeds of the sweep to run; 0 means 10, or 200 with MQEDGE_TEST_LONG")
	sweepHedge = flag.Duration("hedge", 0, "hedge_after for all sites of the sweep; hedges add work, so some sites then fail")
)

// variants are the configurations of mqedge at each site.
var variants = []struct {
	name          string
	limited       bool // Each sidecar has the number of a server's workers as its max_connections.
	withoutExHook bool
	wantedShare   int // The percentage of the plain proxy's logins that mqedge must serve.
	// knownShortfalls has the lower percentages of the sites that miss wantedShare. A rule for any of them would make mqedge more
	// complicated than they are worth.
	knownShortfalls map[uint64]int
}{
	{name: "default", wantedShare: 95, knownShortfalls: map[uint64]int{
		// A server with slow calls answers none in time while the other does, so it is ejected as if it hung.
		72: 70, 963: 70,
		// The load ends before the limit has found the capacity of servers that have just become slower or have paused.
		434: 90, 617: 90, 757: 90,
	}},
	{name: "limit", limited: true, wantedShare: 75, knownShortfalls: map[uint64]int{
		706: 65, // A burst meets a pause that leaves almost no time, and authentications wait for the later hooks of other logins.
	}},
	{name: "no-exhook", withoutExHook: true, wantedShare: 95, knownShortfalls: map[uint64]int{
		72: 70, 131: 90, 434: 90, 879: 80, // Nothing is held back here, but a server that answers no call in time is ejected.
	}},
	{name: "no-exhook-limit", withoutExHook: true, limited: true, wantedShare: 75, knownShortfalls: map[uint64]int{
		// All hooks share one queue whose newest call goes first, so the slow hooks of failed logins pass authentications.
		223: 40, 713: 35, 894: 50, 954: 70,
	}},
}

func seedRange() (first, last uint64) {
	switch {
	case *onlySeed != 0:
		return *onlySeed, *onlySeed
	case *seedCount != 0:
		return 1, *seedCount
	case testneed.Long():
		return 1, 200
	}
	return 1, 10
}

func TestLongSimulatedSitesFareNoWorseThanBehindAPlainProxy(t *testing.T) {
	first, last := seedRange()
	for _, v := range variants {
		for seed := first; seed <= last; seed++ {
			site := drawSite(seed)
			site.settings.HedgeAfter, site.withoutExHook = *sweepHedge, v.withoutExHook
			if v.limited {
				site.maxConnections = site.workers
			}
			if site.maxConnections == unlimited { // It would repeat the variant without a limit.
				continue
			}
			t.Run(fmt.Sprint(v.name, "/", seed), func(t *testing.T) {
				t.Parallel()
				site.compare(t, cmp.Or(v.knownShortfalls[seed], v.wantedShare))
			})
		}
	}
}

// compare runs the site behind both proxies. Where mqedge need not be flawless, it must serve a percentage of the plain proxy's logins.
func (s modelSite) compare(t *testing.T, share int) {
	plain, got := s.run(t, newPlainProxy), s.run(t, newSidecar)
	t.Logf("%v\nplain:  %+v\nmqedge: %+v", s, plain, got)
	// A written limit reorders calls at once. Above the capacity, the last ones can then expire although an even wait would just have sufficed.
	strict := s.maxConnections == 0 || s.load <= 1
	switch {
	case strict && plain.flawless() && !got.flawless():
		t.Error("the plain proxy serves every login and filters every message, but mqedge does not")
	case strict && plain.inTime() && !got.inTime():
		t.Error("the plain proxy lets no authentication and no message expire, but mqedge does")
	case 100*got.served < share*plain.served:
		t.Errorf("mqedge serves less than %d %% as many logins as the plain proxy", share)
	}
}
