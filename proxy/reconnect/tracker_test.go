package reconnect

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func from(address string) Origin { return Origin{Address: netip.MustParseAddr(address), Version: "5"} }

// loop describes how a client id reconnects.
type loop struct {
	origins  []Origin // in turn
	every    time.Duration
	overlap  time.Duration // How long a connection overlaps the next; negative for a pause between them.
	byBroker bool
}

func fightingPair() loop {
	return loop{[]Origin{from("192.0.2.1"), from("192.0.2.2")}, time.Second, time.Millisecond, true}
}

func crashLoop() loop {
	return loop{[]Origin{from("192.0.2.1")}, time.Second, -time.Millisecond, false}
}

// connection returns the connection with the number i, counted from noon.
func (l loop) connection(i int) Connection {
	start := noon.Add(time.Duration(i) * l.every)
	return Connection{Origin: l.origins[i%len(l.origins)], Start: start, End: start.Add(l.every + l.overlap), ByBroker: l.byBroker}
}

// run ends n connections, and returns the time of the last end.
func (l loop) run(t *Tracker, upstream, id string, n int) time.Time {
	for i := range n {
		t.Ended(upstream, id, l.connection(i))
	}
	return l.connection(n - 1).End
}

func TestThePatternFollowsTheEvidence(t *testing.T) {
	a, b := from("192.0.2.1"), from("192.0.2.2")
	certified, older := a, a
	certified.CommonName, older.Version = "device-2", "3.1.1"
	var roaming, tokens []Origin
	for i := range 30 {
		roaming = append(roaming, from("192.0.2."+strconv.Itoa(i)))
		tokens = append(tokens, []Origin{a, b}[i%2])
		tokens[i].Username = "token-" + strconv.Itoa(i)
	}
	const s, ms = time.Second, time.Millisecond
	for name, test := range map[string]struct {
		loop
		want Pattern
	}{
		"two addresses":                            {fightingPair(), SharedID},
		"three addresses":                          {loop{roaming[:3], s, ms, true}, SharedID},
		"two addresses with changing user names":   {loop{tokens, s, ms, true}, SharedID},
		"one address with two certificates":        {loop{[]Origin{a, certified}, s, ms, true}, SharedID},
		"one address with two MQTT versions":       {loop{[]Origin{a, older}, s, ms, true}, SharedID},
		"identical devices behind one address":     {loop{[]Origin{a}, s, ms, true}, Takeover},
		"a new address for every connection":       {loop{roaming, s, ms, true}, Takeover},
		"the other device is on another edge":      {loop{[]Origin{a}, s, -ms, true}, ClosedByBroker},
		"a crash loop":                             {crashLoop(), ClosedByClient},
		"a device that tries two networks at once": {loop{[]Origin{a, b}, s, ms, false}, ClosedByClient},
	} {
		var tracker Tracker
		got := tracker.Report("", test.run(&tracker, "emqx", "dev-7", 30)).Clients
		if len(got) != 1 || got[0].Pattern != test.want || got[0].Count != 30 || !got[0].Active {
			t.Errorf("%s: got %+v, want 30 connections with pattern %s", name, got, test.want)
		}
	}
}

func TestAPairIsReportedWithItsAddressesAtTheThreshold(t *testing.T) {
	var tracker Tracker
	pair := fightingPair()
	if got := tracker.Report("", pair.run(&tracker, "emqx", "dev-7", Threshold-1)); got.Total != 0 {
		t.Errorf("below the threshold: %+v", got)
	}
	last := pair.connection(Threshold - 1)
	tracker.Ended("emqx", "dev-7", last)
	got := tracker.Report("dev-7", last.End).Clients
	if want := []Source{{pair.origins[0], 2}, {pair.origins[1], 2}}; len(got) != 1 || got[0].Pattern != SharedID || !reflect.DeepEqual(got[0].Sources, want) {
		t.Errorf("got %+v, want the sources %+v", got, want)
	}
	if got := tracker.Report("dev-8", last.End); got.Total != 0 {
		t.Errorf("another client id matches: %+v", got)
	}
}

func TestOnlyFrequentReconnectsAreReported(t *testing.T) {
	for every, want := range map[time.Duration]int{30 * time.Second: 1, 40 * time.Second: 0, time.Minute: 0, time.Hour: 0} {
		var tracker Tracker
		l := fightingPair()
		l.every = every
		if got := tracker.Report("", l.run(&tracker, "emqx", "dev-7", 100)).Total; got != want {
			t.Errorf("a connection every %v: %d reports, want %d", every, got, want)
		}
	}
}

func TestEmptyClientIDsAreIgnored(t *testing.T) {
	var tracker Tracker
	if got := tracker.Report("", fightingPair().run(&tracker, "emqx", "", 30)); got.Total != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestAReportEndsAfterTheLoop(t *testing.T) {
	var tracker Tracker
	end := fightingPair().run(&tracker, "emqx", "dev-7", 30)
	if got := tracker.Report("", end.Add(Window)); got.Total != 1 || got.Clients[0].Active || tracker.Active(end) != 1 || tracker.Active(end.Add(Window)) != 0 {
		t.Errorf("after the window: %+v", got)
	}
	if got := tracker.Report("", end.Add(Retention)); got.Total != 0 {
		t.Errorf("after the retention: %+v", got)
	}
}

func TestUpstreamsAreCountedSeparately(t *testing.T) {
	var tracker Tracker
	l := loop{[]Origin{from("192.0.2.1")}, time.Second, -time.Millisecond, true}
	for i := range 20 {
		l.run(&tracker, "tenant-"+strconv.Itoa(i), "sensor", 2)
	}
	l.run(&tracker, "emqx", "dev-7", 30)
	got := tracker.Report("", l.run(&tracker, "emqx-ws", "dev-7", 30)).Clients
	if len(got) != 2 || !strings.Contains(got[0].Explanation, "also reconnects in upstream emqx-ws.") {
		t.Errorf("got %+v", got)
	}
}

// A million devices connect twice within 200 seconds, while the pair reconnects every ten seconds.
func TestOnlyThePairIsReportedInAStormOfAMillionDevices(t *testing.T) {
	const devices, perReconnect = 1_000_000, 100_000
	var tracker Tracker
	pair := fightingPair()
	pair.every = 10 * time.Second
	var c Connection
	for i := range 2 * devices {
		if i%perReconnect == 0 {
			c = pair.connection(i / perReconnect)
			tracker.Ended("emqx", "twin", c)
		}
		tracker.Ended("emqx", "device-"+strconv.Itoa(i/2), c)
	}
	if got := tracker.Report("", c.End); got.Total != 1 || got.Incomplete || got.Clients[0].ClientID != "twin" || got.Clients[0].Pattern != SharedID {
		t.Errorf("got %+v", got)
	}
}

func TestAFleetInACrashLoopDoesNotHideAPair(t *testing.T) {
	var tracker Tracker
	for i := range 5000 {
		crashLoop().run(&tracker, "emqx", strconv.Itoa(i), 30)
	}
	got := tracker.Report("", fightingPair().run(&tracker, "emqx", "twin", 20))
	if got.Total != shards*recordsPerShard || !got.Incomplete || got.Clients[0].ClientID != "twin" {
		t.Errorf("%d reports, incomplete: %v, the first is %+v", got.Total, got.Incomplete, got.Clients[0])
	}
}

func TestRecordsOfEndedLoopsAreReplaced(t *testing.T) {
	var tracker Tracker
	for i := range 5000 {
		fightingPair().run(&tracker, "emqx", strconv.Itoa(i), Threshold)
	}
	var c Connection
	for i := range Threshold {
		c = crashLoop().connection(600 + i)
		tracker.Ended("emqx", "late", c)
	}
	if got := tracker.Report("late", c.End); got.Total != 1 || got.Incomplete {
		t.Errorf("got %+v", got)
	}
}

func TestMemoryIsBoundedWithLongNames(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, tracker, l := heap(), new(Tracker), fightingPair()
	var end time.Time
	for i := range 3000 {
		name := strings.Repeat("x", 16<<10) + strconv.Itoa(i) // The ids differ only after the part that is kept.
		for j := range l.origins {
			l.origins[j].Username, l.origins[j].CommonName = name, name
		}
		end = l.run(tracker, "emqx", name, 2*maxRecent)
	}
	if grown := heap() - before; grown > 10<<20 {
		t.Errorf("the tracker takes %d bytes, more than the documented 10 MiB", grown)
	}
	if n := tracker.Active(end); n != shards*recordsPerShard {
		t.Errorf("%d client ids are reported", n)
	}
}

func TestADeviceThatConnectsEveryMinuteCausesNoAllocation(t *testing.T) {
	var tracker Tracker
	l, i := crashLoop(), 0
	l.every = time.Minute
	if n := testing.AllocsPerRun(1, func() {
		for range 100 {
			tracker.Ended("emqx", "dev-7", l.connection(i))
			i++
		}
	}); n != 0 || len(tracker.Save(l.connection(i).Start)) != 0 {
		t.Errorf("%v allocations, records %+v", n, tracker.Save(noon))
	}
}

func TestFewClientIDsTakeLittleMemory(t *testing.T) {
	const ids = 1000
	var tracker Tracker
	for i := range ids {
		tracker.Ended("emqx", "dev-"+strconv.Itoa(i), crashLoop().connection(0))
	}
	buckets := 0
	for i := range tracker.shards {
		buckets += cap(tracker.shards[i].counters.used)
	}
	if buckets > 2*ids {
		t.Errorf("%d client ids have memory for %d buckets, want at most two each", ids, buckets)
	}
}

func TestRecordsSurviveAnUpgrade(t *testing.T) {
	const id = "dev\xff\x1b"
	var previous, next Tracker
	pair := fightingPair()
	end := pair.run(&previous, "emqx", id, 30)
	text, err := json.Marshal(previous.Save(end))
	var saved []Record
	if err != nil || json.Unmarshal(text, &saved) != nil {
		t.Fatalf("%v: %s", err, text)
	}
	next.Restore(append(saved, Record{}), end)
	next.Ended("emqx", id, pair.connection(30))
	next.Restore(saved, end) // when the connections have moved
	if got := next.Report(id, end).Clients; len(got) != 1 || got[0].Count != 31 || string(got[0].IDBytes) != id || got[0].Pattern != SharedID {
		t.Errorf("got %+v", got)
	}
}

func BenchmarkEndedInAStorm(b *testing.B) {
	ids := make([]string, 1<<20)
	for i := range ids {
		ids[i] = "device-" + strconv.Itoa(i)
	}
	var tracker Tracker
	c := crashLoop().connection(0)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		tracker.Ended("emqx", ids[i%len(ids)], c)
	}
}
