package gossip

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

// idle returns a node that does not run. Tests pass its messages manually.
func idle(t *testing.T, name string) *Node {
	t.Helper()
	n, err := New(Options{KeyFile: testkey.File(t), Name: name, Bind: "127.0.0.1:0"})
	must.Succeed(t, err)
	return n
}

func sendState(from, to *Node) {
	delegate{to}.MergeRemoteState(delegate{from}.LocalState(false), false)
}

func wantDrains(t *testing.T, n *Node, want ...string) {
	t.Helper()
	if got := applying(n.Records(), "drain", time.Now()); !slices.Equal(got, want) {
		t.Errorf("%s has the drains %q, want %q", n.name, got, want)
	}
}

func TestWritesToTheStoreAreBroadcast(t *testing.T) {
	keys := keyFile(t, key('k'))
	withoutExchanges := func(c *memberlist.Config) { fast(c); c.PushPullInterval = 0 }
	a := start(t, Options{Name: "a", KeyFile: keys, tune: withoutExchanges})
	b := start(t, Options{Name: "b", KeyFile: keys, tune: withoutExchanges, Join: join(a), rejoin: time.Hour})
	members(t, 2, a, b)

	write(t, a, records.Record{Kind: "drain", Key: "local", Local: true}, time.Hour)
	write(t, a, drain("x", "first"), time.Hour)
	holds(t, b, "drain", "x=first")
	write(t, b, drain("x", "second"), time.Hour)
	holds(t, a, "drain", "local=", "x=second")
	write(t, a, records.Record{Kind: "drain", Key: "x", Deleted: true}, 0)
	holds(t, b, "drain")
	write(t, a, records.Record{Kind: "ticket", Key: "1", Value: []byte("secret"), Secret: true}, time.Hour)
	holds(t, b, "ticket", "1=secret")
}

func TestEachVersionIsBroadcastOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := idle(t, "a"), idle(t, "b")
		queued := func() int {
			b.relayRecords(time.Now())
			defer b.outbox.broadcasts.Reset()
			return b.outbox.broadcasts.NumQueued()
		}
		message := (&recordBroadcast{write(t, a, drain("x", ""), time.Second)}).Message()
		delegate{b}.NotifyMsg(message)
		if got := queued(); got != 1 {
			t.Errorf("%d broadcasts for a new record, want 1", got)
		}
		time.Sleep(2 * time.Second)
		b.replica.expire(time.Now())
		delegate{b}.NotifyMsg(message)
		if got := queued(); got != 0 {
			t.Errorf("%d broadcasts for a record that returned after its end, want 0", got)
		}
	})
}

func TestRefusedRecordsAreCounted(t *testing.T) {
	n := idle(t, "a")
	wireRecords := []wireRecord{{kind: "k", key: "future", owner: "b~1", stamp: uint64(time.Now().Add(48*time.Hour).UnixMilli()) << 16, ttl: time.Hour}}
	for i := range records.MaxOfKind + 1 {
		wireRecords = append(wireRecords, wireRecord{kind: "k", key: fmt.Sprint(i), owner: "b~1", stamp: 1, ttl: time.Hour})
	}
	delegate{n}.NotifyMsg(encodeRecords(wireRecords))
	if s := n.Stats(); s.Facts["k"] != records.MaxOfKind || s.Refused[refusedClock] != 1 || s.Refused[refusedTooMany] != 1 {
		t.Errorf("stats: %+v", s)
	}
}

func TestAnEndedRecordStillDefeatsTheOneItReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writer, stale, witness, late := idle(t, "writer"), idle(t, "stale"), idle(t, "witness"), idle(t, "late")
		write(t, writer, drain("x", "long"), 24*time.Hour)
		sendState(writer, stale)
		write(t, writer, drain("x", "short"), time.Minute)
		sendState(writer, witness) // It never saw the long record.
		wantDrains(t, witness, "x=short")

		time.Sleep(time.Hour)
		sendState(stale, witness)
		wantDrains(t, witness)
		sendState(witness, late)
		sendState(late, stale)
		wantDrains(t, stale)
	})
}

func TestAnEndedRecordDoesNotEndItsProlongedCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c := idle(t, "a"), idle(t, "b"), idle(t, "c")
		write(t, a, drain("x", "replaced"), 48*time.Hour)
		write(t, a, drain("x", "prolonged"), time.Hour)
		sendState(a, b)
		b.Records().Prolong("drain", "x", false, time.Now().Add(10*time.Hour))

		time.Sleep(2 * time.Hour)
		sendState(a, b)
		sendState(a, c)
		for _, n := range []*Node{a, b, c} {
			sendState(b, n)
			wantDrains(t, n, "x=prolonged")
		}
	})
}

func TestAShadowDefeatsEarlierVersionsOfARecordButNotTheRecord(t *testing.T) {
	store := records.New("edge~abc")
	replaced, err := store.Write(records.Record{Kind: "block", Key: "x", Until: noon.Add(24 * time.Hour)}, noon)
	must.Succeed(t, err)
	ban, err := store.Write(records.Record{Kind: "block", Key: "x", Until: noon.Add(time.Minute)}, noon)
	must.Succeed(t, err)

	if primary, _ := wireForm(ban, noon); primary.deleted || primary.ttl != time.Minute {
		t.Errorf("a ban of a minute travels as %+v", primary)
	}
	primary, shadow := wireForm(ban, noon.Add(time.Hour))
	if primary != nil || !shadow.deleted || shadow.ttl != 23*time.Hour {
		t.Fatalf("an ended ban travels as %+v and %+v", primary, shadow)
	}
	if version := (records.Record{Stamp: shadow.stamp, Owner: shadow.owner}); !version.After(replaced) || !ban.After(version) {
		t.Errorf("the deletion %+v is not between %+v and %+v", version, replaced, ban)
	}
}

func TestTimeInTransitDoesNotProlongRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := idle(t, "a"), idle(t, "b")
		write(t, a, drain("x", ""), time.Hour)
		first := write(t, a, drain("x", ""), 30*time.Minute)
		for from, to := a, b; time.Now().Before(first.Remembered.Add(time.Minute)); from, to = to, from {
			from.relayRecords(time.Now())
			state := delegate{from}.LocalState(false)
			time.Sleep(5 * time.Second)
			delegate{to}.MergeRemoteState(state, false)
			if r, _ := to.Records().Get("drain", "x", false, time.Now()); r.Until.Sub(first.Until) > 5*time.Second || r.Remembered.Sub(first.Remembered) > 15*time.Second {
				t.Fatalf("the record %+v became %+v", first, r)
			}
		}
	})
}

func TestTimeInTheBroadcastQueueDoesNotProlongRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := idle(t, "a"), idle(t, "b")
		written := write(t, a, drain("x", ""), time.Hour)
		a.relayRecords(time.Now())
		time.Sleep(50 * time.Minute)
		for _, message := range (delegate{a}).GetBroadcasts(0, packetSize) {
			delegate{b}.NotifyMsg(message)
		}
		if got, _ := b.Records().Get("drain", "x", false, time.Now()); !got.Until.Equal(written.Until) {
			t.Errorf("the record ends at %v, want %v", got.Until, written.Until)
		}
	})
}

func TestTheStateOfAFullStoreCanBeDecoded(t *testing.T) {
	a, b := idle(t, "a"), idle(t, "b")
	for i := range records.MaxRecords - 1 {
		r := records.Record{Kind: fmt.Sprint(i % 4), Key: fmt.Sprint(i), Remembered: time.Now().Add(2 * time.Hour)}
		write(t, a, r, time.Hour)
	}
	sendState(a, b)
	if all, _ := b.Records().Since(0, time.Now()); len(all) != records.MaxRecords-1 {
		t.Errorf("%d records arrived; refused: %v", len(all), b.Stats().Refused)
	}
}

func TestEndedRecordsDoNotCrowdOthersOutOfTheState(t *testing.T) {
	a, b := idle(t, "a"), idle(t, "b")
	write(t, b, drain("undone", "1"), 24*time.Hour)
	sendState(b, a)
	write(t, a, records.Record{Kind: "drain", Key: "undone", Deleted: true}, 0)
	for i := range records.MaxRecords - 1 {
		write(t, a, records.Record{Kind: "block", Key: fmt.Sprint(i), Deleted: true}, 0)
	}
	write(t, a, drain("x", "1"), time.Hour)
	sendState(a, b)
	wantDrains(t, b, "x=1")
}

func TestANewNodeSendsTheRecordsOfAnExistingStore(t *testing.T) {
	store := records.New("edge~1")
	old := start(t, Options{Name: "edge", Records: store})
	write(t, old, drain("x", "1"), time.Hour)
	old.kill()
	other := start(t, Options{Name: "other"})
	start(t, Options{Name: "edge", Records: store, Join: join(other)})
	holds(t, other, "drain", "x=1")
}

func TestRecordsCrossAHealedPartition(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		network := &cut{memory: m}
		var nodes []*running
		for i := range 4 {
			nodes = append(nodes, start(t, Options{Name: fmt.Sprint("n", i), open: network.open}))
		}
		meet(t, nodes...)
		members(t, 4, nodes...)
		network.apart(nodes[:2], nodes[2:])
		members(t, 2, nodes...)
		write(t, nodes[0], drain("x", "left"), time.Hour)
		write(t, nodes[3], drain("x", "right"), time.Hour)
		write(t, nodes[3], drain("y", "right"), time.Hour)
		network.apart()
		for _, n := range nodes {
			holds(t, n, "drain", "x=right", "y=right")
		}
	})
}
