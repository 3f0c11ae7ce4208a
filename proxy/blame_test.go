package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// probes counts what is asked of endpoints, and answers that all is well.
type probes struct{ asked atomic.Int32 }

func (p *probes) Probe(context.Context, string) error {
	p.asked.Add(1)
	return nil
}

// judging has a pool eject after max_fails failures, and probe when it is in doubt.
func judging(t *testing.T, s *Settings, maxFails int, endpoints ...*endpoint) (*balancer.Pool, *probes) {
	t.Helper()
	p := balancer.New("test", balancer.Options{Policy: balancer.RoundRobin, MaxFails: maxFails, FailTimeout: time.Hour})
	set := make([]balancer.Endpoint, len(endpoints))
	for i, e := range endpoints {
		set[i].Addr = e.addr
	}
	p.Update(set)
	s.Route.Upstream = p
	asked := &probes{}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); p.Verify(ctx, asked) }()
	t.Cleanup(func() { cancel(); <-ended })
	return p, asked
}

func ejected(p *balancer.Pool) (addrs []string) {
	for _, e := range p.Status().Endpoints {
		if e.Ejected {
			addrs = append(addrs, e.Address)
		}
	}
	return addrs
}

// visit connects and returns the answer to CONNECT.
func visit(t *testing.T, r *rig, packet []byte) []byte {
	t.Helper()
	client := r.dial(t)
	defer client.Close()
	send(t, client, packet)
	return receive(t, client, 4)
}

func TestAClientThatEveryEndpointRefusesEjectsNone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		version string
		refuse  []byte
	}{
		"an invalid will topic in 3.1.1": {"3.1.1", connackOf(4, 3)},
		"the same in 5":                  {"5", connackOf(5, 0x88)},
		"a tenant's quota":               {"5", connackOf(5, 0x97)},
		"a malformed CONNECT":            {"5", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, d := newEndpoint(t, answers(c.refuse)), newEndpoint(t, answers(c.refuse)), newEndpoint(t, answers(c.refuse))
			s := settings(MQTT)
			p, asked := judging(t, s, 1, a, b, d)
			r := newRig(t, s)
			for range 20 {
				if got := visit(t, r, connects("at fault")[c.version]); got[3] == 0 {
					t.Fatalf("accepted: %x", got)
				}
			}
			if c.refuse == nil || c.refuse[3] != mqtt.QuotaExceeded {
				testwait.Until(t, "a probe", func() bool { return asked.asked.Load() > 0 })
			}
			if out := ejected(p); out != nil {
				t.Errorf("out of use: %v", out)
			}
		})
	}
}

// Only the node that a client has just disconnected from refuses it.
func TestSeveralRefusedClientsEjectAnEndpointButOneDoesNot(t *testing.T) {
	t.Parallel()
	bad, good := newEndpoint(t, answers(connackOf(4, 3))), newEndpoint(t, answers(connack))
	s := settings(MQTT)
	p, _ := judging(t, s, 3, bad, good)
	r := newRig(t, s)
	for range 20 {
		if got := visit(t, r, connects("reconnects at once")["3.1.1"]); !bytes.Equal(got, connack) {
			t.Fatalf("got %x", got)
		}
	}
	testwait.Until(t, "20 connections have ended", func() bool { return r.Stats().Active == 0 })
	if out := ejected(p); out != nil {
		t.Errorf("one client took out %v", out)
	}
	for _, id := range []string{"a", "b", "c", "d", "e", "f"} { // half of them meet the bad one
		visit(t, r, connects(id)["3.1.1"])
	}
	testwait.Until(t, "the bad endpoint is ejected", func() bool { out := ejected(p); return len(out) == 1 && out[0] == bad.addr })
}

func TestAnEndpointThatIsNoBrokerIsEjected(t *testing.T) {
	t.Parallel()
	web := newEndpoint(t, answers([]byte("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")))
	good := newEndpoint(t, answers(connack))
	s := settings(MQTT)
	p, _ := judging(t, s, 3, web, good)
	r := newRig(t, s)
	for i := range 50 {
		if got := visit(t, r, connects(string(rune('A' + i)))["3.1.1"]); !bytes.Equal(got, connack) {
			t.Fatalf("client %d got %q", i, got)
		}
	}
	if n := web.dials.Load(); n != 3 {
		t.Errorf("the web server was tried %d times, want 3", n)
	}
	if got, want := p.Status().Endpoints[0].Reason, "it looks like HTTP"; !bytes.Contains([]byte(got), []byte(want)) {
		t.Errorf("reason %q, want it to say %q", got, want)
	}
}

func TestAfterAWebServerWithoutMQTTAnotherEndpointIsTried(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	r := newRig(t, inOrder(settings(MQTTOverWebSocket), web.Listener.Addr().String(), webSocketEndpoint(t, connackOf(5, 0))))
	client := webSocketClient(t, r.dial(t))
	must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
	if _, got, err := client.ReadMessage(); err != nil || !bytes.Equal(got, connackOf(5, 0)) {
		t.Errorf("got %x, %v", got, err)
	}
	if n := r.settings.Load().Route.Upstream.(*balancer.Pool).Status().Endpoints[0].FailuresTotal; n != 1 {
		t.Errorf("the web server has %d failures", n)
	}
}

// AUTH packets may come before CONNACK, MQTT 5.0 section 4.12.
func TestEnhancedAuthenticationIsNoFailure(t *testing.T) {
	t.Parallel()
	auth := []byte{0xf0, 2, 0x18, 0}
	asks, other := newEndpoint(t, answers(auth)), newEndpoint(t, answers(connackOf(5, 0)))
	r := newRig(t, inOrder(settings(MQTT), asks.addr, other.addr))
	client := r.dial(t)
	send(t, client, connects("device")["5"])
	receiveText(t, client, string(auth))
	other.wantNoDials(t)
}

func TestAProbeDecidesIfNoOtherEndpointIsTried(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Settings)
		answer []byte
	}{
		"tries: 1":                     {func(s *Settings) { s.Route.Tries = 1 }, connackOf(4, 3)},
		"retry: false, it closes":      {func(s *Settings) { s.OneEndpoint = true }, nil},
		"retry: false, it is declined": {func(s *Settings) { s.OneEndpoint = true }, connackOf(4, 3)},
	} {
		t.Run(name, func(t *testing.T) {
			e, other := newEndpoint(t, answers(c.answer)), newEndpoint(t, answers(c.answer))
			s := settings(MQTT)
			c.change(s)
			p, asked := judging(t, s, 1, e, other)
			r := newRig(t, s)
			visit(t, r, connects("one")["3.1.1"])
			visit(t, r, connects("two")["3.1.1"])
			testwait.Until(t, "a probe", func() bool { return asked.asked.Load() > 0 })
			if out := ejected(p); out != nil {
				t.Errorf("out of use: %v", out)
			}
		})
	}
}

// held answers CONNECT when told to.
func held(release <-chan struct{}) func(*net.TCPConn) {
	return func(c *net.TCPConn) {
		mqtt.ReadConnect(c, nil, 1<<16)
		<-release
		c.Write(connack)
		io.Copy(io.Discard, c)
	}
}

func TestAfterAnEjectionDuringConnectAnotherEndpointIsTried(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	hung, good := newEndpoint(t, held(release)), newEndpoint(t, answers(connack))
	defer close(release)
	s := inOrder(settings(MQTT), hung.addr, good.addr)
	p := s.Route.Upstream.(*balancer.Pool)
	r := newRig(t, s)
	client := r.dial(t)
	send(t, client, connects("waits")["3.1.1"])
	testwait.Until(t, "the hung endpoint has CONNECT", func() bool { return hung.dials.Load() == 1 })
	for range 10 {
		l, err := p.Take(p.Members()[0].ID)
		must.Succeed(t, err)
		l.Done(balancer.ConnectFailed)
	}
	receiveText(t, client, string(connack))
	if n := good.dials.Load(); n != 1 {
		t.Errorf("the other endpoint was tried %d times", n)
	}
}

func TestALateConnackCountsAndAClosedClientEndsTheWait(t *testing.T) {
	t.Parallel()
	needPeerClosed(t)
	leaf := certificate(t, ca.Leaf{IPs: []net.IP{net.IPv4(127, 0, 0, 1)}})
	for name, secure := range map[string]bool{"plain": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			release := make(chan struct{})
			left := make(chan struct{}, 2)
			e := newEndpoint(t, func(raw *net.TCPConn) {
				c := net.Conn(raw)
				if secure {
					c = tls.Server(raw, &tls.Config{Certificates: []tls.Certificate{leaf}})
				}
				connect, _, _ := mqtt.ReadConnect(c, nil, 1<<16)
				if connect.ClientID == "patient" {
					<-release
					c.Write(connack)
				}
				io.Copy(io.Discard, c)
				left <- struct{}{}
			})
			s := settings(MQTT)
			if secure {
				s.Route.Dialer.TLS = upstreamTLS(t)
			}
			p, asked := judging(t, s, 1, e, newEndpoint(t, answers(nil)))
			p.SetDrains(drainOf(p.Members()[1].Addr))
			r := newRig(t, s)
			patient, impatient := r.dial(t), r.dial(t)
			send(t, patient, connects("patient")["3.1.1"])
			send(t, impatient, connects("impatient")["3.1.1"])
			testwait.Until(t, "both have sent CONNECT", func() bool { return e.dials.Load() == 2 })
			impatient.Close()
			<-left // before connack_timeout
			testwait.Until(t, "a probe", func() bool { return asked.asked.Load() > 0 })
			close(release)
			receiveText(t, patient, string(connack))
			if e := p.Status().Endpoints[0]; e.Ejected || e.FailuresTotal != 0 {
				t.Errorf("%+v", e)
			}
		})
	}
}

// One hung node keeps a whole EMQX cluster from answering CONNECT until it runs again.
func TestASilentEndpointIsNotBlamedIfTheOthersAreSilentToo(t *testing.T) {
	t.Parallel()
	for name, busy := range map[string]bool{"the others were silent": false, "the others served": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			release := make(chan struct{})
			silent, good := newEndpoint(t, held(release)), newEndpoint(t, answers(connack))
			defer close(release)
			s := settings(MQTT)
			s.Route.ConnackTimeout = time.Second
			inOrder(s, silent.addr, good.addr)
			p := s.Route.Upstream.(*balancer.Pool)
			p.Configure(balancer.Options{Policy: balancer.RoundRobin, MaxFails: 2})
			r := newRig(t, s)
			clients := []net.Conn{r.dial(t), r.dial(t)}
			for i, c := range clients {
				send(t, c, connects(string(rune('a' + i)))["3.1.1"])
			}
			testwait.Until(t, "both wait", func() bool { return silent.dials.Load() == 2 })
			if busy {
				testwait.Until(t, "they are served elsewhere", func() bool {
					l, err := p.Take(p.Members()[1].ID)
					must.Succeed(t, err)
					l.Answered(time.Millisecond)
					l.Done(balancer.Served)
					return good.dials.Load() > 0
				})
			}
			for _, c := range clients {
				receiveText(t, c, string(connack))
			}
			testwait.Until(t, "both are counted", func() bool { return p.Status().Endpoints[0].FailuresTotal == 2 })
			if got := len(ejected(p)) == 1; got != busy {
				t.Errorf("ejected: %v, want %v", got, busy)
			}
		})
	}
}

// drainOf drains one endpoint by hand.
func drainOf(drained string) balancer.DrainRule {
	return func(addr, _, _ string) (string, bool) { return "drained by hand", addr == drained }
}

func TestAClientWithoutAnIDEjectsNoEndpoint(t *testing.T) {
	t.Parallel()
	bad, good := newEndpoint(t, answers(connackOf(4, 3))), newEndpoint(t, answers(connack))
	s := settings(MQTT)
	p, asked := judging(t, s, 1, bad, good)
	r := newRig(t, s)
	for range 20 {
		visit(t, r, connects("")["3.1.1"])
	}
	if out := ejected(p); out != nil {
		t.Fatalf("one client took out %v", out)
	}
	testwait.Until(t, "a probe", func() bool { return asked.asked.Load() > 0 })
}

func TestABrowserWhoseRequestIsDroppedEjectsNoEndpointWithNewIDs(t *testing.T) {
	t.Parallel()
	bad := newEndpoint(t, func(c *net.TCPConn) { c.Close() })
	s := settings(MQTTOverWebSocket)
	p, _ := judging(t, s, 1, bad, &endpoint{addr: webSocketEndpoint(t, connackOf(5, 0))})
	r := newRig(t, s)
	for i := range 10 {
		if code := introduce(t, webSocketClient(t, r.dial(t)), string(rune('a'+i))); code != 0 {
			t.Fatalf("refused with %#x", code)
		}
	}
	if out := ejected(p); out != nil || bad.dials.Load() < 2 {
		t.Errorf("after %d attempts, out of use: %v", bad.dials.Load(), out)
	}
}

func TestAClientThatIsDroppedForItsProxyHeaderEjectsNoEndpoint(t *testing.T) {
	t.Parallel()
	drop := func(c *net.TCPConn) { c.Close() }
	s := settings(TCP)
	s.Route.Dialer.Proxy, s.Route.Dialer.TLS = 2, upstreamTLS(t)
	p, asked := judging(t, s, 1, newEndpoint(t, drop), newEndpoint(t, drop))
	r := newRig(t, s)
	receiveEnd(t, r.dial(t))
	if out := ejected(p); out != nil {
		t.Fatalf("one client took out %v", out)
	}
	testwait.Until(t, "a probe", func() bool { return asked.asked.Load() > 0 })
}

func TestAClientWaitsBeyondTheUsualTimeoutForTheOnlyEndpoint(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	s := settings(MQTT)
	s.Route.ConnackTimeout, s.Route.MaxConnackWait = time.Millisecond, time.Hour
	_, asked := judging(t, s, 1, newEndpoint(t, held(release)))
	c := newRig(t, s).dial(t)
	send(t, c, connects("patient")["3.1.1"])
	testwait.Until(t, "the login is overdue", func() bool { return asked.asked.Load() > 0 })
	close(release)
	receiveText(t, c, string(connack))
}
