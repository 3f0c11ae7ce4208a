package proxy

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/route"
	"github.com/mqedge/mqedge/proxy/served"
)

// open waits until exactly n connections are open, and returns them.
func (r *rig) open(t testing.TB, n int) (open []served.Conn) {
	t.Helper()
	testwait.Until(t, "the connections are open", func() bool {
		open = slices.DeleteFunc(slices.Collect(r.Conns()), func(c served.Conn) bool { return c.Info().State != served.Open })
		return len(open) == n
	})
	return open
}

// closeEach closes all connections as the reconciler does.
func (r *rig) closeEach(why string, within time.Duration) {
	for c := range r.Conns() {
		c.Close(why, within)
	}
}

// shared returns settings with a route for a share of the clients to the upstream new. The others go to old.
func shared(share route.Share, old, latest *balancer.Pool) *Settings {
	s := settings(MQTT)
	s.Route.Upstream = old
	to := s.Route
	to.Upstream = latest
	s.Routes = &Routes{
		Table:   route.NewTable([]route.Rule{{ClientID: route.NewPatterns([]string{"test-*"})}, {Share: share}}),
		Choices: []Choice{{Name: "client_id", Upstream: "new", Route: &to}, {Name: "share", Upstream: "new", Share: share, Route: &to}, {Upstream: "old", Route: &s.Route}},
	}
	return s
}

func poolOf(name, endpoint string) *balancer.Pool {
	p := balancer.New(name, balancer.Options{})
	p.Update([]balancer.Endpoint{{Addr: endpoint}})
	return p
}

// dialEach connects clients, which are served, and returns their connections by client id.
func dialEach(t *testing.T, r *rig, n int) map[string]net.Conn {
	t.Helper()
	all := make(map[string]net.Conn)
	for i := range n {
		id := fmt.Sprint("d-", i)
		all[id] = r.dial(t)
		send(t, all[id], connectAs(id, ""))
		receiveText(t, all[id], string(connack))
	}
	testwait.Until(t, "all are served", func() bool { return r.Stats().HalfOpen == 0 })
	return all
}

// arrivals makes the settings report to the channel that it returns.
func arrivals(s *Settings) <-chan served.Arrival {
	reported := make(chan served.Arrival, 16)
	s.Arrived = func(a served.Arrival) { reported <- a }
	return reported
}

func nextArrival(t *testing.T, reported <-chan served.Arrival) served.Arrival {
	t.Helper()
	testwait.Until(t, "an arrival", func() bool { return len(reported) > 0 })
	return <-reported
}

func TestAConnectionIsDescribedInEachState(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	r := newRig(t, settings(MQTT), e.addr)
	client := r.dial(t)
	send(t, client, connects("device")["5"])
	node := e.next(t)
	c := slices.Collect(r.Conns())[0]
	want := served.Info{Listener: "test", Since: c.Info().Since, ClientID: "device", Persistent: true, Expiry: time.Minute, Key: uint64(balancer.KeyOf("device"))}
	if got := c.Info(); got != want {
		t.Errorf("before the CONNACK: %+v, want %+v", got, want)
	}
	send(t, node, connackOf(5, 0))
	r.open(t, 1)
	want.State, want.Upstream, want.Endpoint = served.Open, "test", e.addr
	if got := c.Info(); got != want {
		t.Errorf("after the CONNACK: %+v, want %+v", got, want)
	}
	hangUp(t, client, node)
	r.lines(t, 1)
	if want.State = served.Closing; c.Info() != want {
		t.Errorf("after the end: %+v, want %+v", c.Info(), want)
	}
	c.Close(reason.Kicked, 0) // It is still valid.
}

func TestASessionIsPersistentAsClientAndEndpointAgree(t *testing.T) {
	t.Parallel()
	expiry := []byte{0x21, 0, 9, 0x26, 0, 1, 0x11, 0, 1, 'v', 0x11, 0, 0, 0, 60} // after two other properties
	withExpiry := func(seconds byte) []byte { return []byte{0x20, 8, 0, 0, 5, 0x11, 0, 0, 0, seconds} }
	for name, c := range map[string]struct {
		connect, connack []byte
		want             bool
	}{
		"3.1.1 with a clean session":    {testmqtt.Connect("d", 0), connack, false},
		"3.1.1 without a clean session": {testmqtt.Login{Level: 4, Persistent: true, ClientID: "d"}.Packet(), connack, true},
		"5 without an expiry":           {testmqtt.Login{Level: 5, Persistent: true, ClientID: "d"}.Packet(), connackOf(5, 0), false},
		"5 with an expiry":              {testmqtt.Login{Level: 5, Properties: expiry, ClientID: "d"}.Packet(), connackOf(5, 0), true},
		"5 with an expiry denied":       {testmqtt.Login{Level: 5, Properties: expiry, ClientID: "d"}.Packet(), withExpiry(0), false},
		"5 with an expiry granted":      {testmqtt.Login{Level: 5, ClientID: "d"}.Packet(), withExpiry(9), true},
		"5 with an assigned id":         {testmqtt.Login{Level: 5, Properties: expiry}.Packet(), []byte{0x20, 7, 0, 0, 4, 0x12, 0, 1, 'a'}, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, settings(MQTT), newEndpoint(t, answers(c.connack)).addr)
			send(t, r.dial(t), c.connect)
			if got := r.open(t, 1)[0].Info(); got.Persistent != c.want {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestListingConnectionsAllocatesNothingForEach(t *testing.T) {
	l := NewListener("test", carrier, nil, quiet, settings(TCP))
	for id := range uint64(1000) {
		l.conns.add(&conn{listener: l, id: id, pair: noPair, client: newClient(netip.AddrPort{})})
	}
	if n := testing.AllocsPerRun(5, func() {
		for c := range l.Conns() {
			c.Info()
		}
	}); n > 100 {
		t.Errorf("%v allocations for 1000 connections", n)
	}
}

func TestTheDestinationFollowsTheCurrentSettings(t *testing.T) {
	t.Parallel()
	old, latest := poolOf("old", newEndpoint(t, broker).addr), poolOf("new", newEndpoint(t, broker).addr)
	plain := settings(MQTT)
	plain.Route.Name, plain.Route.Upstream = "old", old
	r := newRig(t, plain)
	send(t, r.dial(t), connectAs("d-1", ""))
	send(t, r.dial(t), connectAs("test-1", ""))
	byID := make(map[string]served.Conn)
	for _, c := range r.open(t, 2) {
		byID[c.Info().ClientID] = c
	}
	want := func(when, id, upstream string, matchedPercentRoute bool) {
		t.Helper()
		if got, shared := byID[id].Destination(); got != upstream || shared != matchedPercentRoute {
			t.Errorf("%s: %s goes to %q, by share %v; want %q, %v", when, id, got, shared, upstream, matchedPercentRoute)
		}
	}
	want("without routes", "d-1", "old", false)
	r.Configure(shared(route.None, old, latest))
	want("with a share of 0", "d-1", "old", true)
	want("with a route for its id", "test-1", "new", false)
	r.Configure(shared(route.All, old, latest))
	want("with a share of 100", "d-1", "new", true)
	if routes := r.Stats().Routes; routes[1].Connections != 0 || routes[2].Connections != 2 {
		t.Errorf("the routes have %+v", routes)
	}
	r.Retire(nil)
	want("after the listener was removed", "d-1", "", false)
	r.Configure(plain)
	want("after the share was removed", "d-1", "old", true)
	want("after the share was removed", "test-1", "old", false)
	denying := *plain
	denying.Deny = networks("127.0.0.0/8")
	r.Configure(&denying)
	want("after its address was denied", "d-1", "", false)
}

func TestAClientIsMisplacedOnlyIfItsKeyBelongsToAnotherEndpoint(t *testing.T) {
	t.Parallel()
	a, b := newEndpoint(t, broker), newEndpoint(t, broker)
	pool, s := newHashPool(a.addr), settings(MQTT)
	s.Route.Name, s.Route.Upstream, s.Route.HashKey = "test", pool, "client_id"
	r := newRig(t, s)
	dialEach(t, r, 20)
	pool.Update([]balancer.Endpoint{{Addr: a.addr}, {Addr: b.addr}})
	for _, c := range r.open(t, 20) {
		home, err := newHashPool(a.addr, b.addr).Pick(balancer.PickInfo{Key: balancer.KeyOf(c.Info().ClientID)})
		must.Succeed(t, err)
		if c.Misplaced() != (home.Addr() == b.addr) {
			t.Errorf("%s belongs to %s, and Misplaced is %v", c.Info().ClientID, home.Addr(), c.Misplaced())
		}
	}
}

func TestArrivalsSayWhetherTheUpstreamAcceptedTheClient(t *testing.T) {
	t.Parallel()
	accepts := newEndpoint(t, answers(connackOf(5, 0))).addr
	for name, c := range map[string]struct {
		endpoints []string
		want      string
	}{
		"accepted":        {[]string{testport.Reserve(t), accepts}, accepts},
		"not authorized":  {[]string{newEndpoint(t, answers(connackOf(5, 0x87))).addr}, ""},
		"declined":        {[]string{newEndpoint(t, answers(connackOf(5, 0x88))).addr}, ""},
		"upstream failed": {[]string{testport.Reserve(t)}, ""},
		"no endpoint":     {},
	} {
		t.Run(name, func(t *testing.T) {
			s := settings(MQTT)
			reported := arrivals(s)
			r := newRig(t, s, c.endpoints...)
			send(t, r.dial(t), connects("device")["5"])
			got := nextArrival(t, reported)
			want := served.Arrival{Key: uint64(balancer.KeyOf("device")), HasID: true, Persistent: true, At: got.At, Upstream: "test", Endpoint: c.want}
			if got != want || got.At.IsZero() {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestAClientOverALimitIsARefusedArrival(t *testing.T) {
	t.Parallel()
	s := settings(MQTT)
	s.MaxConnections = 1
	reported := arrivals(s)
	r := newRig(t, s, newEndpoint(t, broker).addr)
	send(t, r.dial(t), testmqtt.Connect("first", 0))
	nextArrival(t, reported)
	send(t, r.dial(t), testmqtt.Connect("device", 0))
	if got := nextArrival(t, reported); got.Key != uint64(balancer.KeyOf("device")) || got.Upstream != "test" || got.Endpoint != "" {
		t.Errorf("got %+v", got)
	}
}

func TestABannedClientIsNoArrival(t *testing.T) {
	t.Parallel()
	s := settings(MQTT)
	s.Blocked = func(id, _ string, _ netip.Addr) bool { return id != "" }
	reported := arrivals(s)
	r := newRig(t, s)
	send(t, r.dial(t), testmqtt.Connect("device", 0))
	r.wantRefused(t, reason.Blocked, 403)
	if len(reported) > 0 {
		t.Errorf("got %+v", <-reported)
	}
}

func TestATCPClientIsRecognisedByItsAddress(t *testing.T) {
	t.Parallel()
	s := settings(TCP)
	reported := arrivals(s)
	r := newRig(t, s, newEndpoint(t, echo).addr)
	r.dial(t)
	first := nextArrival(t, reported)
	if info := r.open(t, 1)[0].Info(); !info.Opaque || info.Key != first.Key {
		t.Errorf("%+v has arrived as %+v", info, first)
	}
	r.dial(t)
	r.dialFrom(t, "127.0.0.9")
	keys := map[uint64]bool{first.Key: true, nextArrival(t, reported).Key: true, nextArrival(t, reported).Key: true}
	if len(keys) != 2 {
		t.Errorf("two addresses have %d keys", len(keys))
	}
}
