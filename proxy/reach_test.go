package proxy

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
)

func TestAConnectFailureMovesOnToAnotherEndpoint(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	dead := testport.Reserve(t)
	r := newRig(t, settings(MQTT), dead, e.addr)
	const clients = 6
	for range clients {
		client := r.dial(t)
		send(t, client, testmqtt.Connect("moves-on", 0))
		receiveText(t, client, string(connack))
		client.Close()
	}
	both := 0
	for _, l := range r.lines(t, clients) {
		switch l.UpstreamAddr {
		case dead + ", " + e.addr:
			both++
		case e.addr:
		default:
			t.Errorf("access log: upstream_addr %q", l.UpstreamAddr)
		}
		if l.Status != 200 {
			t.Errorf("access log: %+v", l)
		}
	}
	if both < clients/2-1 {
		t.Errorf("only %d of %d tried the dead endpoint first, in turns", both, clients)
	}
	for _, s := range r.pool.Status().Endpoints {
		if s.Address == dead && s.FailuresTotal != uint64(both) || s.Address == e.addr && s.FailuresTotal != 0 {
			t.Errorf("%s: %d failures", s.Address, s.FailuresTotal)
		}
	}
}

func TestTriesBoundTheEndpointsTried(t *testing.T) {
	t.Parallel()
	closesAfterConnect := func() string {
		return newEndpoint(t, func(c *net.TCPConn) { c.Read(make([]byte, 100)); c.Close() }).addr
	}
	dead := []string{closesAfterConnect(), closesAfterConnect(), closesAfterConnect()}
	for tries, want := range map[int]int{1: 1, 2: 2, 3: 3, 9: 3, 0: 3} {
		t.Run(fmt.Sprint(tries), func(t *testing.T) {
			s := settings(MQTT)
			s.Route.Tries = tries
			r := newRig(t, s, dead...)
			client := r.dial(t)
			send(t, client, testmqtt.Connect("nobody-there", 0))
			receiveEnd(t, client)
			r.wantRefused(t, "upstream_failed", 502)
			l := r.lines(t, 1)[0]
			tried := make(map[string]bool)
			for addr := range strings.SplitSeq(l.UpstreamAddr, ", ") {
				tried[addr] = true
			}
			if len(tried) != want {
				t.Errorf("access log: upstream_addr %q, want %d", l.UpstreamAddr, want)
			}
			if text := r.Stats().LastRefusal; !strings.Contains(text, "closed the connection") {
				t.Errorf("last refusal %q", text)
			}
		})
	}
}

func TestWithoutAnEndpointAClientIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t, settings(MQTT))
	client := r.dial(t)
	send(t, client, testmqtt.Connect("lonely", 0))
	receiveEnd(t, client)
	r.wantRefused(t, "no_endpoint", 502)
	l := r.lines(t, 1)[0]
	if l.UpstreamAddr != "" || l.ClientID != "lonely" {
		t.Errorf("access log: %+v", l)
	}
}

// upstreamTLS trusts the test's authority.
func upstreamTLS(t testing.TB) func(string) *tls.Config {
	pool := roots(t)
	return func(host string) *tls.Config { return &tls.Config{RootCAs: pool, ServerName: host} }
}

// buffered reads from r what was read of the connection already.
type buffered struct {
	net.Conn
	r *bufio.Reader
}

func (b buffered) Read(p []byte) (int, error) { return b.r.Read(p) }

func TestTheHeaderGoesInClearBeforeTLSToAnEndpoint(t *testing.T) {
	t.Parallel()
	leaf := certificate(t, ca.Leaf{IPs: []net.IP{net.IPv4(127, 0, 0, 1)}})
	for version := byte(0); version <= 2; version++ {
		for _, p := range []Protocol{MQTT, TCP} {
			e := newEndpoint(t, nil)
			s := settings(p)
			s.Route.Dialer.Proxy, s.Route.Dialer.TLS = version, upstreamTLS(t)
			r := newRig(t, s, e.addr)
			client := r.dial(t)
			packet := testmqtt.Connect("secret-both-ways", 0)
			send(t, client, packet)

			raw := e.next(t)
			r2 := bufio.NewReader(raw)
			if version > 0 {
				h, err := proxyproto.Read(r2)
				must.Succeed(t, err)
				wantAddresses(t, h, version, client.LocalAddr().String(), r.addr)
			}
			server := tls.Server(buffered{raw, r2}, &tls.Config{Certificates: []tls.Certificate{leaf}})
			receiveText(t, server, string(packet))
			send(t, server, connack)
			receiveText(t, client, string(connack))
			client.CloseWrite()
			if rest := receiveEnd(t, server); len(rest) > 0 {
				t.Errorf("the endpoint got %q", rest)
			}
			server.Close()
			receiveEnd(t, client)
			r.wantClosed(t, "client_closed")
		}
	}
}

func TestAnEndpointWithAnotherNameOrAuthorityGetsNothing(t *testing.T) {
	t.Parallel()
	foreign := testcert.Untrusted(t)
	serve := func(leaf tls.Certificate, got chan<- []byte) func(*net.TCPConn) {
		return func(c *net.TCPConn) {
			server := tls.Server(c, &tls.Config{Certificates: []tls.Certificate{leaf}})
			b := make([]byte, 100)
			n, _ := io.ReadAtLeast(server, b, 1)
			got <- b[:n]
			server.Write(connack)
		}
	}
	wrong, right := make(chan []byte, 2), make(chan []byte, 1)
	other := newEndpoint(t, serve(certificate(t, ca.Leaf{DNSNames: []string{"other.test"}}), wrong))
	stray := newEndpoint(t, serve(foreign, wrong))
	good := newEndpoint(t, serve(certificate(t, ca.Leaf{IPs: []net.IP{net.IPv4(127, 0, 0, 1)}}), right))

	s := settings(MQTT)
	s.Route.Dialer.TLS = upstreamTLS(t)
	first := newPool(other.addr, stray.addr)
	s.Route.Upstream = first
	alone := newRig(t, s)
	client := alone.dial(t)
	send(t, client, testmqtt.Connect("alone", 0))
	receiveEnd(t, client)
	alone.wantRefused(t, "upstream_failed", 502)
	for range 2 {
		if b := <-wrong; len(b) > 0 {
			t.Errorf("an endpoint that is not verified got %q", b)
		}
	}
	for _, e := range first.Status().Endpoints {
		if e.FailuresTotal != 1 || e.Connections != 0 {
			t.Errorf("%+v", e)
		}
	}

	s2 := settings(MQTT)
	s2.Route.Dialer.TLS = upstreamTLS(t)
	r := newRig(t, s2, other.addr, good.addr)
	for range 2 { // in turns: one of them meets the wrong one first
		client = r.dial(t)
		send(t, client, testmqtt.Connect("moves-on", 0))
		receiveText(t, client, string(connack))
		if b := <-right; string(b) != string(testmqtt.Connect("moves-on", 0)) {
			t.Errorf("the right endpoint got %q", b)
		}
	}
}

func TestAnEndpointThatNeverAnswersFailsAtTheConnectTimeout(t *testing.T) {
	t.Parallel()
	silent := newEndpoint(t, func(c *net.TCPConn) { io.Copy(io.Discard, c) })
	s := settings(MQTT)
	s.Route.Dialer.TLS, s.Route.Dialer.Timeout = upstreamTLS(t), 200*time.Millisecond
	r := newRig(t, s, silent.addr)
	client := r.dial(t)
	start := time.Now()
	send(t, client, testmqtt.Connect("waits", 0))
	receiveEnd(t, client)
	wantNotBefore(t, start, s.Route.Dialer.Timeout)
	r.wantRefused(t, "upstream_failed", 502)
}

func TestAConnectionThatIsToEndTriesNoFurtherEndpoint(t *testing.T) {
	t.Parallel()
	silent := func(c *net.TCPConn) { io.Copy(io.Discard, c) }
	a, b := newEndpoint(t, silent), newEndpoint(t, silent)
	s := settings(MQTT)
	s.Route.Dialer.TLS, s.Route.Dialer.Timeout = upstreamTLS(t), 2*testTimeout // the dial under way is given up too
	r := newRig(t, s, a.addr, b.addr)
	client := r.dial(t)
	send(t, client, testmqtt.Connect("unwanted", 0))
	testwait.Until(t, "a dial", func() bool { return a.dials.Load()+b.dials.Load() == 1 })
	if n := r.Kick("unwanted"); n != 1 {
		t.Errorf("kicked %d", n)
	}
	receiveEnd(t, client)
	r.wantRefused(t, "kicked", 503)
	if n := a.dials.Load() + b.dials.Load(); n != 1 {
		t.Errorf("%d endpoints were dialled", n)
	}
	for _, s := range r.pool.Status().Endpoints {
		if s.FailuresTotal != 0 {
			t.Errorf("%s is blamed: %+v", s.Address, s)
		}
	}
}

func TestErrorsOfThisHostAreNotBlamedOnTheEndpoint(t *testing.T) {
	dialError := func(errno syscall.Errno) error {
		return fmt.Errorf("10.0.0.1:1883: %w", &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", errno)})
	}
	for _, errno := range []syscall.Errno{syscall.EADDRNOTAVAIL, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM} {
		if err := dialError(errno); !dial.IsLocal(err) || loginRefusal(err).reason != "local_limit" || loginRefusal(err).status != 500 {
			t.Errorf("%v: %+v", err, loginRefusal(err))
		}
	}
	for _, errno := range []syscall.Errno{syscall.ECONNREFUSED, syscall.ETIMEDOUT, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.ECONNRESET} {
		if err := dialError(errno); dial.IsLocal(err) || loginRefusal(err).reason != "upstream_failed" || loginRefusal(err).status != 502 {
			t.Errorf("%v: %+v", err, loginRefusal(err))
		}
	}
	if dial.IsLocal(errors.New("no idea")) || dial.IsLocal(nil) {
		t.Error("an unknown error is taken for a fault of this host")
	}
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE} {
		if !dial.IsExhausted(dialError(errno)) {
			t.Errorf("%v is not final", errno)
		}
	}
	if dial.IsExhausted(dialError(syscall.EADDRNOTAVAIL)) {
		t.Error("without a free port to one endpoint no other is tried")
	}
}
