package device

import (
	"net/netip"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

func at(second int) time.Time { return time.Unix(1_800_000_000+int64(second), 0) }

func address(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
}

func heapSize() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestAMillionIDsStayWithinTheStatedMemoryAndReach(t *testing.T) {
	const ids = 1_000_000
	before := heapSize()
	h := new(History)
	for i := range ids {
		h.Add(strconv.Itoa(i), End{Time: at(i), Address: address(i)})
	}
	if size := heapSize() - before; size > 5<<20 {
		t.Errorf("the history takes %d bytes, want at most 5 MiB", size)
	}
	for i := 0; i < ids; i += 97 {
		r := h.Report(strconv.Itoa(i), nil, at(0))
		mustBeKnown := at(i).After(r.Since) || i > ids-10_000
		if mustBeKnown && len(r.Events) != 1 {
			t.Fatalf("id %d has the report %+v, want one event", i, r)
		}
	}
}

func TestADeviceInALoopErasesNoOthers(t *testing.T) {
	const loops = 100_000
	h := new(History)
	for i := range 1000 {
		h.Add("meter"+strconv.Itoa(i), End{Time: at(0), Address: address(i + 1)})
	}
	for i := range loops {
		h.Add(strconv.Itoa(i), End{Time: at(i), Address: address(0)})
		h.Add("roaming", End{Time: at(i), Address: address(i)})
	}
	for i := range 1000 {
		if len(h.Report("meter"+strconv.Itoa(i), nil, at(0)).Events) != 1 {
			t.Fatalf("meter %d was forgotten", i)
		}
	}
	if r := h.Report("roaming", nil, at(0)); len(r.Events) != maxPerID || !r.Since.Equal(at(loops-maxPerID)) {
		t.Errorf("got %d events since %v, want the latest %d", len(r.Events), r.Since, maxPerID)
	}
}

func TestRefusalsAreListedInOrderAndEarlyEndsOnlyOnce(t *testing.T) {
	h := new(History)
	h.Add("dev", End{Time: at(2)})
	refusals := []refused.Entry{{Time: at(3), Reason: reason.Blocked}, {Time: at(2), Reason: "upstream_closed"}, {Time: at(1), Reason: reason.NoEndpoint}}
	if got := h.Report("dev", refusals, at(0)).Events; len(got) != 3 || got[0].Reason != reason.Blocked || got[1].Kind != Ended {
		t.Errorf("events = %+v, want the end between two refusals", got)
	}
}

func BenchmarkAdd(b *testing.B) {
	h, end := new(History), End{Labels: Labels{"mqtts", "emqx", "10.0.0.1:1883", "node1", "client_closed"}}
	for i := 0; b.Loop(); i++ {
		h.Add(strconv.Itoa(i), end)
	}
}
