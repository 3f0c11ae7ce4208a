package gossip

import (
	"encoding/json"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

// realState returns what a node saves of another member and a record, at the time at which the clock of testing/synctest starts.
func realState(t testing.TB) []byte {
	now := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	n := must.Value(New(Options{KeyFile: testkey.File(t), Name: "edge", Bind: "127.0.0.1:0"}))(t)
	n.catalog.members["agent~1"] = &Member{Name: "agent~1", Addr: netip.MustParseAddrPort("192.0.2.1:7946"), Alive: true}
	n.catalog.putSet(wireSet{origin: "agent~1", seq: 3, announcements: []announcement{
		{service: "emqx", addr: netip.MustParseAddrPort("192.0.2.1:1883"), weight: 2, tags: map[string]string{"zone": "a"}},
		{service: "hooks", addr: netip.MustParseAddrPort("[2001:db8::1]:9000"), weight: 1, health: Down},
	}}, now)
	r := drain("emqx 192.0.2.1:1883", "{}")
	r.Until, r.Remembered = now.Add(time.Minute), now.Add(time.Hour)
	must.Value(n.Records().Write(r, now))(t)
	return must.Value(json.Marshal(n.snapshots.takeWithRecords(now)))(t)
}

// resumed returns a node that has begun with a state. It has no sockets, so it never contacts the addresses in that.
func resumed(t *testing.T, known []byte) *Node {
	n := restored(t, Options{Name: "edge", Predecessor: Predecessor{Known: known}, Log: slog.New(slog.DiscardHandler)})
	n.begin(time.Now())
	n.runDue(time.Now())
	return n
}

// FuzzStateFile checks that a node which has restored any state can show it, send it to other members, and pass it on in an upgrade.
func FuzzStateFile(f *testing.F) {
	f.Add(realState(f))
	testfuzz.Fuzz(f, func(t *testing.T, file []byte) {
		if _, err := parseState(file); err != nil {
			return
		}
		synctest.Test(t, func(t *testing.T) {
			n := resumed(t, file)
			must.Value(json.Marshal(n.Members()))(t)
			if _, err := decode(delegate{n}.LocalState(true)); err != nil {
				t.Errorf("other members refuse the state: %v", err)
			}
			next := resumed(t, must.Value(n.Known())(t))
			for _, s := range n.catalog.sets {
				for _, a := range s.announcements {
					if got, want := next.Endpoints(a.service), n.Endpoints(a.service); len(got) != len(want) {
						t.Fatalf("the next process has %v, want %v", got, want)
					}
				}
			}
			n.runDue(time.Now().Add(time.Hour))
			must.Value(n.Known())(t)
		})
	})
}
