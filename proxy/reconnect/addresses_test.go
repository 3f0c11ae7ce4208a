package reconnect

import (
	"net/netip"
	"strconv"
	"testing"
	"time"
)

func TestAnAddressIsListedOnlyForShortConnectionsWithChangingIDs(t *testing.T) {
	const connections = 999
	for name, c := range map[string]struct {
		id           func(int) string
		every, lasts time.Duration
		listed       bool
	}{
		"random ids":                        {strconv.Itoa, 40 * time.Millisecond, 50 * time.Millisecond, true},
		"random ids every five seconds":     {strconv.Itoa, 5 * time.Second, time.Second, true},
		"no id":                             {func(int) string { return "" }, time.Second, time.Second, true},
		"a script that runs every minute":   {strconv.Itoa, time.Minute, time.Second, false},
		"a NAT whose devices stay":          {strconv.Itoa, time.Second, time.Minute, false},
		"a NAT whose devices drop together": {strconv.Itoa, time.Millisecond, 3 * time.Second, false},
		"a NAT whose devices keep visiting": {func(i int) string { return strconv.Itoa(i % 100) }, time.Second, time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			var tracker Tracker
			l := loop{origins: []Origin{from("192.0.2.1")}, every: c.every, overlap: c.lasts - c.every}
			for i := range connections {
				tracker.Ended("emqx", c.id(i), l.connection(i))
			}
			end := l.connection(connections).End
			got := tracker.Report("", end).Addresses
			if listed := len(got) == 1; listed != c.listed || listed && got[0].Count != connections {
				t.Errorf("got %+v", got)
			}
			if tracker.Active(end) != 0 {
				t.Error("the address raises an alarm")
			}
			if tracker.Report("dev-7", end).Addresses != nil || tracker.Report("", end.Add(Retention)).Addresses != nil {
				t.Error("the address is listed for a client id, or for too long")
			}
		})
	}
}

func TestAStormFromManyAddressesHidesNoLoop(t *testing.T) {
	var tracker Tracker
	l := crashLoop()
	for i := range addressThreshold {
		c := l.connection(i)
		tracker.Ended("emqx", "", c)
		for n := range 2000 {
			c.Address = netip.AddrFrom4([4]byte{10, byte(i), byte(n >> 8), byte(n)})
			tracker.Ended("emqx", "", c)
		}
	}
	if got := tracker.Report("", l.connection(addressThreshold).End).Addresses; len(got) != 1 || got[0].Origin != l.origins[0] {
		t.Errorf("got %+v", got)
	}
}
