package challenge_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// testdata/records.json is the state file that the version after 021041bf wrote when it stopped. Of its three nodes, the second had
// returned without hooks, and so had the third, which failed closed.
func TestStoredResultsOfChallengesKeepTheirMeaning(t *testing.T) {
	const healthy, open, failsClosed = "127.0.0.2:1883", "127.0.0.3:1883", "127.0.0.4:1883"
	synctest.Test(t, func(t *testing.T) {
		synctest.Sleep(time.Until(time.Date(2027, 1, 10, 3, 41, 35, 0, time.UTC)))
		s := &site{
			t: t, records: challenge.Records{Store: records.New("edge")}, name: "emqx", holds: balancer.Always,
			nodes: map[string]behaviour{healthy: hangs, open: hangs, failsClosed: hangs}, sent: make(map[string]int),
		}
		must.Succeed(t, s.records.Store.Restore(must.Value(os.ReadFile("testdata/records.json"))(t), time.Now()))
		s.start()
		defer s.stop()

		s.wantClientsAt(healthy)
		s.hasEndpoints(open, failsClosed)
		s.wantClientsAt(failsClosed)
		node := challenge.Node{Name: "emqx@127.0.0.3"}
		if got := s.records.NodeAt(open, time.Now()); got != node {
			t.Errorf("node at %s = %v, want %v", open, got, node)
		}
		if s.records.DoubtedAt(node, time.Now()).IsZero() {
			t.Errorf("the doubt about %v is lost", node)
		}
		if !s.records.KnowsSender("mqedge-probe-edge1-jyjvly", time.Now()) {
			t.Error("the sender of the challenges is lost")
		}
	})
}

// FuzzStoredEndpoints checks that no stored value keeps a healthy endpoint from its clients once it has been challenged.
func FuzzStoredEndpoints(f *testing.F) {
	f.Add([]byte(`{"node":"emqx@a","host":"10.0.0.1","authenticates":true,"failure":"accepts"}`))
	f.Add([]byte(`{"failure":"of a later version"}`))
	testfuzz.Fuzz(f, func(t *testing.T, value []byte) {
		store := func(s *site) {
			r := records.Record{Kind: "challenged_endpoint", Key: "a", Local: true, Value: value, Until: time.Now().Add(time.Hour)}
			s.records.Store.Write(r, time.Now()) // A value that is too large is refused, as it would be in a state file.
		}
		withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) { s.wantClientsAt("a b") }, store)
	})
}
