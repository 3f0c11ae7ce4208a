package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// panicRig is a relay that recovers panics. Other clients exchange messages through it until the test ends, and must not notice anything.
type panicRig struct {
	relay     *relay.Relay
	guard     *panics.Guard
	exchanges atomic.Int64
}

// newPanicRig takes 1 for an event loop that carries all clients, and 0 for the portable implementation.
func newPanicRig(t *testing.T, loops int) *panicRig {
	p := &panicRig{guard: panics.NewGuard(new(testlog.Buffer).Logger())}
	p.relay = runRelay(t, relay.RelayOptions{Loops: loops, Guard: p.guard})
	others := p.listener(t, settings(MQTT), newEndpoint(t, broker).addr)
	var exchanging sync.WaitGroup
	t.Cleanup(exchanging.Wait)
	for i := range 2 {
		c := others.dial(t)
		send(t, c, testmqtt.Connect(fmt.Sprint("other-", i), 0))
		receiveText(t, c, string(connack))
		exchanging.Go(func() { p.keepExchanging(t, c) })
	}
	return p
}

func (p *panicRig) keepExchanging(t *testing.T, c net.Conn) {
	for n := 0; t.Context().Err() == nil; n++ {
		sent := testmqtt.Packet(0x30, testmqtt.String("t"), fmt.Append(nil, n))
		echoed := make([]byte, len(sent))
		c.Write(sent)
		if _, err := io.ReadFull(c, echoed); t.Context().Err() == nil && string(echoed) != string(sent) {
			t.Errorf("another client sent %q and got %q: %v", sent, echoed, err)
			return
		}
		p.exchanges.Add(1)
	}
}

func (p *panicRig) listener(t *testing.T, s *Settings, endpoints ...string) *rig {
	r := prepareRigOn(t, p.relay, "127.0.0.1:0", s, endpoints...)
	r.serve()
	return r
}

// wantOnePanic waits until the listener's only connection has ended by a panic. The listener's rig checks what it counts when the test ends.
func (p *panicRig) wantOnePanic(t *testing.T, r *rig) {
	t.Helper()
	if got := r.lines(t, 1)[0]; got.Reason != reason.InternalError {
		t.Errorf("the access log has %+v", got)
	}
	if h := p.guard.History(); h.Count != 1 || h.Value != "planted" {
		t.Errorf("the guard has %+v", h)
	}
	testwait.Until(t, "the release of the budget", func() bool {
		held := p.relay.Budget().Stats()
		return held[budget.Connection].Held == budget.Amount{} && held[budget.Backlog].Held.Files == 0
	})
	before := p.exchanges.Load()
	testwait.Until(t, "further messages of the other clients", func() bool { return p.exchanges.Load() > before+10 })
}

// faultyPicker panics at one of its picks.
type faultyPicker struct {
	balancer.Picker
	picksLeft atomic.Int32
}

func (f *faultyPicker) Pick(info balancer.PickInfo) (balancer.Lease, error) {
	if f.picksLeft.Add(-1) == 0 {
		panic("planted")
	}
	return f.Picker.Pick(info)
}

// panicAtPick makes the nth pick from now on panic.
func (r *rig) panicAtPick(n int32) {
	s := *r.settings.Load()
	f := &faultyPicker{Picker: s.Route.Upstream}
	f.picksLeft.Store(n)
	s.Route.Upstream = f
	r.Configure(&s)
}

func TestAPanicInASetupClosesOnlyThatConnection(t *testing.T) {
	t.Parallel()
	panicsFor := func(id string) func(string, string, netip.Addr) bool {
		return func(clientID, _ string, _ netip.Addr) bool {
			if clientID == id {
				panic("planted")
			}
			return false
		}
	}
	busy := []byte{0x20, 3, 0, mqtt.ServerUnavailable, 0}
	assignsID := testmqtt.Packet(0x20, []byte{0, 0, 11, 0x12}, testmqtt.String("assigned"))
	for step, c := range map[string]struct {
		plant    func(*Settings)
		pick     int32 // The one that panics, if any.
		clientID string
		connack  []byte // Of every endpoint.
		dials    int32
	}{
		"the handshake": {plant: func(s *Settings) {
			s.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { panic("planted") }}
		}},
		"the decision":                {plant: func(s *Settings) { s.Blocked = panicsFor("device") }, clientID: "device"},
		"the search after a refusal":  {plant: func(*Settings) {}, pick: 2, clientID: "device", connack: busy, dials: 1},
		"the response of an endpoint": {plant: func(s *Settings) { s.Blocked = panicsFor("assigned") }, connack: assignsID, dials: 1},
	} {
		for _, loops := range []int{0, 1} {
			t.Run(fmt.Sprintf("in %s, %d loops", step, loops), func(t *testing.T) {
				t.Parallel()
				p := newPanicRig(t, loops)
				var closed atomic.Int32
				node := func(conn *net.TCPConn) {
					mqtt.ReadConnect(conn, nil, 1<<16)
					conn.Write(c.connack)
					io.Copy(io.Discard, conn)
					closed.Add(1)
				}
				s := settings(MQTT)
				s.MaxConnectionsPerIP, s.Route.Dialer.Sources = 10, sourcesOf(100, "127.0.0.1")
				c.plant(s)
				r := p.listener(t, s, newEndpoint(t, node).addr, newEndpoint(t, node).addr)
				r.panicAtPick(c.pick)

				client := r.dial(t)
				if s.TLS != nil {
					tls.Client(client, clientTLS(t)).Handshake()
				} else {
					send(t, client, testmqtt.Login{Level: 5, ClientID: c.clientID}.Packet())
				}
				if got := receiveEnd(t, client); len(got) > 0 {
					t.Errorf("the client got %x", got)
				}
				p.wantOnePanic(t, r)
				testwait.Until(t, "the end of the endpoint's connection", func() bool { return closed.Load() == c.dials })
				r.reclaimer.mu.Lock()
				defer r.reclaimer.mu.Unlock()
				if r.reclaimer.awaited.n != 0 {
					t.Error("the client is still awaited")
				}
			})
		}
	}
}
