package refused

import (
	"strconv"
	"testing"
	"time"
)

func TestADeviceWithRandomIDsDisplacesOnlyItsOwnEntries(t *testing.T) {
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
