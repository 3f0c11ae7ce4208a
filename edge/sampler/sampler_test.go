package sampler

import (
	"io"
	"math"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
)

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func TestASampleHasRatesAndDurationsOfCalls(t *testing.T) {
	before := countCalls([]exhook.CallStats{{Code: codes.OK, Count: 10, Seconds: 1, Buckets: map[float64]uint64{.1: 10, 1: 10}}})
	now := countCalls([]exhook.CallStats{
		{Code: codes.OK, Count: 109, Seconds: 5, Buckets: map[float64]uint64{.1: 108, 1: 109}},
		{Code: codes.Unavailable, Count: 1, Seconds: 1, Buckets: map[float64]uint64{.1: 0, 1: 1}},
	})
	got := now.sampleSince(before, 2)
	want := journal.CallSample{Rate: 50, Errors: .5, Mean: .05, P99: .55}
	for _, pair := range [][2]float32{{got.Rate, want.Rate}, {got.Errors, want.Errors}, {got.Mean, want.Mean}, {got.P99, want.P99}} {
		if math.Abs(float64(pair[0]-pair[1])) > 1e-4 {
			t.Errorf("%v, want %v", got, want)
			break
		}
	}
	if first := now.sampleSince(callCounts{}, 0); first.Rate == first.Rate {
		t.Errorf("a rate without an interval: %v", first)
	}
}

// sample takes a sample of each snapshot and returns the journal.
func sample(snapshots ...Snapshot) *journal.Journal {
	j := journal.New(io.Discard)
	s := New(j, func() Snapshot {
		next := snapshots[0]
		snapshots = snapshots[1:]
		return next
	})
	for at := noon; len(snapshots) > 0; at = at.Add(journal.SampleEvery) {
		s.takeSample(at)
	}
	return j
}

func TestASampleHasRatesOfAListenerAndRefusalsAreEvents(t *testing.T) {
	listener := func(accepted, refused uint64) Snapshot {
		return Snapshot{Listeners: map[string]Listener{"in": {Stats: proxy.Stats{
			Accepted: accepted, Served: 7, Refused: map[string]uint64{"proxy_header_invalid": refused, "tls_handshake_failed": refused},
			LastRefusal: "proxy_header_invalid: no signature",
		}}}}
	}
	j := sample(listener(7, 0), listener(10, 3))
	in := j.History(0).Listeners[0]
	if in.Accepted[0] == in.Accepted[0] || in.Accepted[1] != 1.5 || in.Served[1] != 0 || in.Refused[1] != 3 || in.MessagesIn[1] == in.MessagesIn[1] {
		t.Errorf("got %+v", in)
	}
	events := j.Events(0).Events
	want := []journal.Attribute{{Name: "listener", Value: "in"}, {Name: "refused", Value: "proxy_header_invalid"}, {Name: "reason", Value: "no signature"}}
	if len(events) != 1 || events[0].Text != "connections were refused" || events[0].Level != "warn" || !slices.Equal(events[0].Attributes, want) {
		t.Errorf("got %+v", events)
	}
}

func TestOnlyAnEndpointThatIsInUseIsInService(t *testing.T) {
	var all []admin.Endpoint
	for _, state := range admin.States() {
		all = append(all, admin.Endpoint{State: state, Address: string(state)})
	}
	s := Snapshot{Upstreams: map[string]Upstream{"u": {Endpoints: all}}}
	j := sample(s, s, s)
	for address, want := range map[string]float64{"up": 0, "down": 4, "draining": 4, "withheld": 4, "unknown": 0} {
		if got := j.Endpoint(journal.EndpointKey{Upstream: "u", Address: address}).OutOfServiceSeconds; got != want {
			t.Errorf("%s: %v seconds out of service, want %v", address, got, want)
		}
	}
}

func TestJoiningMembersAreAnEvent(t *testing.T) {
	members := func(names ...string) Snapshot {
		s := Snapshot{Members: []gossip.Member{{Name: "self", Alive: true}, {Name: "dead"}}}
		for _, name := range names {
			s.Members = append(s.Members, gossip.Member{Name: name, Alive: true})
		}
		return s
	}
	var got []string
	j := sample(members("a"), members("a", "b", "c"), members("b"), Snapshot{}, members("d"), members("1", "2", "3", "4", "5", "6", "7"))
	for _, e := range j.Events(0).Events {
		got = append(got, e.Text+": "+e.Attributes[0].Value)
	}
	want := []string{"gossip member joined: b, c", "gossip member joined: 1, 2, 3, 4, 5, and 2 more"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func BenchmarkSample(b *testing.B) {
	s := New(journal.New(io.Discard), func() Snapshot { return Snapshot{} })
	for i := range b.N {
		s.takeSample(noon.Add(time.Duration(i) * journal.SampleEvery))
	}
}
