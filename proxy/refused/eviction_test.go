package refused

import (
	"strconv"
	"testing"
	"time"
)

func TestADeviceThatFloodsTheHistoryDisplacesItsOwnEntries(t *testing.T) {
	const behindNAT = 200
	var h History
	add := func(address, second int) {
		e := entry(address, second, "declined")
		e.ClientID = strconv.Itoa(second)
		h.Add(e)
	}
	add(1, 0)
	for n := range behindNAT {
		add(2, n)
	}
	for n := range 3 * maxEntries {
		add(3, behindNAT+n)
	}
	all := h.Find(Filter{})
	counts := make(map[string]int)
	for _, e := range all {
		counts[e.Address.String()]++
	}
	if len(all) != maxEntries || counts["10.0.0.1"] != 1 || counts["10.0.0.2"] != behindNAT || CountAddresses(all) != 3 {
		t.Errorf("entries by address: %v", counts)
	}
}

func TestAmongEqualAddressesTheOldestEntryIsEvicted(t *testing.T) {
	const attempts = 3 * maxEntries
	var h History
	for n := 1; n <= attempts; n++ {
		h.Add(entry(0, n, "denied")) // This client keeps trying.
		h.Add(entry(n, n, "denied"))
	}
	latest := h.Find(Filter{Since: began.Add((attempts - maxEntries) * time.Second)})
	if len(latest) != maxEntries || latest[0].Count != attempts {
		t.Errorf("%d recent entries, the first is %+v", len(latest), latest[0])
	}
	for _, q := range h.kinds {
		if len(q.byAddress) != maxEntries {
			t.Errorf("%d addresses are kept", len(q.byAddress))
		}
	}
}

func TestWhatFleetsAndFloodsKeepOfEachOther(t *testing.T) {
	// The devices of an incident take turns among its addresses. At least minKept of them must be known after the last incident.
	type incident struct{ devices, addresses, attempts, minKept int }
	outage := incident{1200, 1200, 1, 0}
	for name, incidents := range map[string][]incident{
		"a factory after an outage":               {outage, {40, 1, 3, 40}},
		"a factory after an outage of many sites": {{1200, 60, 1, 0}, {40, 1, 3, 40}},
		"a large fleet after an outage":           {outage, {250, 1, 3, 250}},
		"a large fleet after other fleets":        {{1200, 15, 1, 0}, {250, 1, 3, 250}},
		"a larger fleet after an outage":          {outage, {5000, 1, 3, 250}},
		"a large fleet alone":                     {{1000, 1, 3, 1000}},
		"a large fleet after a flood":             {{5000, 1, 1, 0}, {400, 1, 3, 400}},
		"a flood after an outage":                 {{1200, 1200, 1, 749}, {5000, 1, 1, 0}},
		"a flood after a factory":                 {outage, {40, 1, 3, 40}, {5000, 1, 1, 0}},
		"three floods after an outage":            {{1200, 1200, 1, 247}, {5000, 3, 1, 0}},
		"an outage after a flood":                 {{5000, 1, 1, 0}, {1000, 1000, 1, 1000}},
	} {
		var h History
		second := 0
		for i, in := range incidents {
			for n := range in.devices * in.attempts {
				second++
				device := n % in.devices
				e := entry(2000*i+device%in.addresses, second, "declined")
				e.ClientID, e.Username = strconv.Itoa(device), strconv.Itoa(i)
				h.Add(e)
			}
		}
		kept := make(map[string]int)
		for _, e := range h.Find(Filter{}) {
			kept[e.Username]++
		}
		for i, in := range incidents {
			if got := kept[strconv.Itoa(i)]; got < in.minKept {
				t.Errorf("%s: incident %d keeps %d entries, want at least %d", name, i, got, in.minKept)
			}
		}
	}
}

func TestTheOldestEntryIsStillEvictedAfterAnUpgrade(t *testing.T) {
	var previous, next History
	for n := range maxEntries {
		previous.Add(entry(n, n, "denied"))
	}
	next.Restore(previous.Find(Filter{}))
	next.Add(entry(maxEntries, maxEntries, "denied"))
	if got := len(next.Find(Filter{Since: began.Add(time.Second)})); got != maxEntries {
		t.Errorf("%d of the latest entries are kept, want %d", got, maxEntries)
	}
}
