package device

import (
	"net/netip"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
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

func TestOnlyLossesAfterTheSameSilenceSuggestANAT(t *testing.T) {
	lost := End{By: mqtt.Client}
	sent := func(by mqtt.Sender, code byte) End {
		return End{By: by, Disconnect: mqtt.Disconnect{Sender: by, Code: code}}
	}
	for name, tt := range map[string]struct {
		end     End
		seconds []int
		want    bool
	}{
		"a load balancer closes":         {lost, []int{5, 60, 61, 60}, true},
		"a NAT drops the ping":           {sent(mqtt.Broker, mqtt.SessionTakenOver), []int{305, 310, 306}, true},
		"two devices share an id":        {sent(mqtt.Broker, mqtt.SessionTakenOver), []int{10, 10, 10}, false},
		"only twice":                     {lost, []int{60, 60}, false},
		"three of many by chance":        {lost, []int{5, 20, 140, 60, 60, 60}, false},
		"a bad network":                  {lost, []int{60, 20, 140, 60}, false},
		"it has stopped":                 {lost, []int{60, 60, 60, 7}, false},
		"one connection per message":     {lost, []int{0, 0, 0}, false},
		"goodbyes":                       {sent(mqtt.Client, 0), []int{2, 2, 2}, false},
		"the broker gives another cause": {sent(mqtt.Broker, mqtt.NotAuthorized), []int{310, 310, 310}, false},
		"drains":                         {End{}, []int{60, 60, 60}, false},
	} {
		h, end := new(History), tt.end
		for i, seconds := range tt.seconds {
			end.Time, end.KeepAlive, end.Silence = at(i), 300, time.Duration(seconds)*time.Second
			h.Add("dev", end)
		}
		if got := h.Report("dev", nil, at(0)).Diagnosis; (got != "") != tt.want {
			t.Errorf("%s: diagnosis = %q, want one: %v", name, got, tt.want)
		}
	}
}

func BenchmarkAdd(b *testing.B) {
	h, end := new(History), End{Labels: Labels{"mqtts", "emqx", "10.0.0.1:1883", "node1", "client_closed"}}
	for i := 0; b.Loop(); i++ {
		h.Add(strconv.Itoa(i), end)
	}
}
