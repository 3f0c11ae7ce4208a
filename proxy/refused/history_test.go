package refused

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
	"unsafe"
	"weak"
)

var began = time.Date(2026, 11, 2, 12, 0, 0, 0, time.UTC)

// entry is an attempt of the n-th client, at that second.
func entry(n, second int, reason string) Entry {
	address := netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
	return Entry{Time: began.Add(time.Duration(second) * time.Second), Address: address, Reason: reason, Error: fmt.Sprintf("attempt %d", second), Remedy: "renew it"}
}

func TestTheAttemptsOfAClientAreOneEntry(t *testing.T) {
	var h History
	for second := range 3 {
		h.Add(entry(1, second, "tls_failed"))
	}
	h.Add(entry(1, 3, "denied"))
	other := entry(1, 4, "tls_failed")
	other.ClientID = "another device behind the same address"
	h.Add(other)
	all := h.Find(Filter{})
	if len(all) != 3 || all[0].ClientID != other.ClientID || all[1].Reason != "denied" {
		t.Fatalf("got %+v", all)
	}
	if e := all[2]; e.Count != 3 || e.First != began || e.Time != began.Add(2*time.Second) || e.Error != "attempt 2" {
		t.Errorf("got %+v", e)
	}
}

func TestAnEntryHasTheNamesOfTheLatestAttempt(t *testing.T) {
	var h History
	for second, name := range []string{"mistyped", "corrected"} {
		e := entry(1, second, "declined")
		e.Username, e.ServerName = name, name
		h.Add(e)
	}
	if e := h.Find(Filter{})[0]; e.Username != "corrected" || e.ServerName != "corrected" {
		t.Errorf("got %+v", e)
	}
}

func TestManyRefusalsOfOneKindDisplaceNoOthers(t *testing.T) {
	var h History
	h.Add(entry(1, 0, "tls_failed"))
	for n := range 50 {
		h.Add(entry(n, 1, "no_route"))
	}
	for n := range 5 * maxEntries {
		h.Add(entry(n, 2+n, "denied"))
	}
	counts := make(map[string]int)
	all := h.Find(Filter{})
	for _, e := range all {
		counts[e.Reason]++
	}
	if len(all) != maxEntries || counts["tls_failed"] != 1 || counts["no_route"] != 50 {
		t.Errorf("%d entries: %v", len(all), counts)
	}
	if latest := all[0].Error; latest != fmt.Sprintf("attempt %d", 1+5*maxEntries) {
		t.Errorf("the latest is %s", latest)
	}
	for n := range maxEntries { // a new kind gets its share from the one that has the most
		h.Add(entry(n, 1e6, "not_mqtt"))
	}
	if all = h.Find(Filter{Since: began.Add(1e6 * time.Second)}); len(all) < maxEntries/3 || len(h.entries) != maxEntries {
		t.Errorf("%d of the new kind", len(all))
	}
}

func TestEntriesAreFound(t *testing.T) {
	var h History
	for n := range 4 {
		e := entry(n, n, "denied")
		e.ClientID = fmt.Sprintf("dev-%d\xff", n)
		h.Add(e)
	}
	for _, c := range []struct {
		filter Filter
		want   int
	}{
		{Filter{}, 4},
		{Filter{Network: netip.MustParsePrefix("10.0.0.2/31")}, 2},
		{Filter{Network: netip.MustParsePrefix("10.0.0.9/32")}, 0},
		{Filter{ClientID: "dev-3\xff"}, 1},
		{Filter{Since: began.Add(time.Second)}, 3},
	} {
		if got := h.Find(c.filter); len(got) != c.want {
			t.Errorf("%+v: got %+v", c.filter, got)
		}
	}
}

func TestAnotherProcessContinuesWithTheEntries(t *testing.T) {
	var before, after History
	e := entry(1, 0, "denied")
	e.ClientID = "dev-\xff"
	before.Add(e)
	before.Add(e)
	text, err := json.Marshal(before.Find(Filter{}))
	if err != nil {
		t.Fatal(err)
	}
	var passed []Entry
	if err := json.Unmarshal(text, &passed); err != nil {
		t.Fatal(err)
	}
	for _, e := range passed {
		after.Add(e)
	}
	if got, want := after.Find(Filter{}), before.Find(Filter{}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	after.Add(e)
	if got := after.Find(Filter{}); len(got) != 1 || got[0].Count != 3 {
		t.Errorf("got %+v", got)
	}
}

func TestClientsCannotUseUpTheMemory(t *testing.T) {
	var h History
	long := strings.Repeat("x", 1<<16)
	for range 2 {
		h.Add(Entry{Time: began, ClientID: long, Username: long, CommonName: long, ServerName: long, Error: long})
	}
	got := h.Find(Filter{ClientID: long})
	if len(got) != 1 || got[0].Count != 2 {
		t.Fatalf("%d entries", len(got))
	}
	if e := got[0]; len(e.ClientID)+len(e.Username)+len(e.CommonName)+len(e.ServerName)+len(e.Error) > 4*maxName+maxText {
		t.Error("the texts are not shortened")
	}
}

// An attack comes from ever new addresses.
func BenchmarkRefusalsOfNewClients(b *testing.B) {
	var h History
	b.ReportAllocs()
	e := entry(0, 0, "denied")
	for n := range b.N {
		e.Address = netip.AddrFrom4([4]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)})
		h.Add(e)
	}
}

func TestAnEntryDoesNotKeepTheLargeStringThatItsTextsArePartOf(t *testing.T) {
	var h History
	for attempt := range 2 {
		request := strings.Repeat(strconv.Itoa(attempt), 1<<16)
		e, part := entry(1, attempt, "denied"), request[:10]
		e.Username, e.ServerName, e.Error = part, part, part
		h.Add(e)
		collected := weak.Make(unsafe.StringData(request))
		runtime.GC()
		if collected.Value() != nil {
			t.Errorf("attempt %d: the request is still in memory", attempt)
		}
	}
	runtime.KeepAlive(&h)
}

func TestALongPathDoesNotPushTheReasonOutOfTheError(t *testing.T) {
	var h History
	h.Add(Entry{Error: "GET /" + strings.Repeat("a", 10_000) + ": no route"})
	if got := h.Find(Filter{})[0].Error; len(got) > maxText || !strings.HasSuffix(got, ": no route") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
}
