package exchange

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/bench/endpoints"
	"github.com/mqedge/mqedge/bench/mqtt"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestMessagesOfEveryKindOfConnectionReturn(t *testing.T) {
	opts := servers(t)
	opts.Conns = 2 * Kinds
	cs, err := Connect(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		cs.Publish(ctx, 5000)
	}()
	testwait.Until(t, "300 messages", func() bool { return cs.quiet.summary().Messages >= 300 })
	cs.Upgrading(true)
	testwait.Until(t, "300 messages during an upgrade", func() bool { return cs.upgrading.summary().Messages >= 300 })
	cs.Upgrading(false)
	stop()
	<-ended
	cs.Settle(t.Context(), patience)
	r := cs.Close()
	if r.Kept != opts.Conns || r.Cut != 0 || len(r.Faults) != 0 {
		t.Errorf("%d of %d connections were kept, %d messages cut, faults %v", r.Kept, opts.Conns, r.Cut, r.Faults)
	}
	if l := r.Quiet; l.P50 <= 0 || l.P999 < l.P50 || l.Longest <= 0 {
		t.Errorf("latencies %+v", l)
	}
}

func TestAClientThatCannotConnectIsAnError(t *testing.T) {
	opts := servers(t)
	opts.Conns, opts.ServerName = 4*Kinds, "other.test"
	if _, err := Connect(t.Context(), opts); err == nil || !strings.Contains(err.Error(), "other.test") {
		t.Errorf("error %v, want one about the name in the certificate", err)
	}
}

func TestWrongMessagesAreReported(t *testing.T) {
	var held []byte
	c, end := tampered(t, func(s *session, topic string, sequence uint32, payload []byte) {
		again := func(payload []byte) { _ = s.publish(topic, 1, payload) }
		switch sequence {
		case 2: // is lost
		case 3:
			again(payload)
			again(payload)
		case 4:
			held = append(held, payload...)
		case 5:
			again(payload)
			again(held)
		default:
			again(payload)
		}
	})
	for range 6 {
		if err := c.clients[0].send(1, c.Elapsed()); err != nil {
			t.Fatal(err)
		}
	}
	testwait.Until(t, "the other messages", func() bool { return len(c.clients[0].missing()) == 1 && c.clients[0].unfinished() == 0 })
	r := c.Close()
	end()
	if r.Kept != 1 || r.Count(Lost) != 1 || r.Count(Duplicated) != 1 || r.Count(Reordered) != 1 || len(r.Faults) != 3 {
		t.Errorf("%d connections were kept, with faults %v", r.Kept, r.Faults)
	}
}

func TestClosedConnectionsAreReportedWithTheirMessages(t *testing.T) {
	c, end := tampered(t, func(s *session, _ string, sequence uint32, _ []byte) {
		if sequence == 2 {
			_ = s.conn.Close()
		}
	})
	for range 2 {
		if err := c.clients[0].send(2, c.Elapsed()); err != nil {
			t.Fatal(err)
		}
	}
	testwait.Until(t, "the end of the connection", func() bool { return c.Open() == 0 })
	r := c.Close()
	end()
	if r.Kept != 0 || r.Cut != 2 || r.Count(Closed) != 1 || len(r.Faults) != 1 {
		t.Errorf("%d connections were kept, %d messages cut, faults %v", r.Kept, r.Cut, r.Faults)
	}
}

// tampered returns a client whose messages go to respond. Call end after Close.
func tampered(t *testing.T, respond func(s *session, topic string, sequence uint32, payload []byte)) (cs *Clients, end func()) {
	t.Helper()
	set, err := endpoints.Listen(func(_ int, c net.Conn) {
		packets := mqtt.NewReader(bufio.NewReader(c))
		if accept(c, packets) != nil {
			return
		}
		s := newSession(c)
		for {
			p, err := packets.Next()
			if err != nil {
				return
			}
			payload, _, err := s.handle(p)
			if err != nil {
				return
			}
			if payload != nil {
				m, _ := parse(payload)
				respond(s, string(p.Topic()), m.sequence, payload)
			}
		}
	}, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	opts := servers(t)
	opts.Conns, opts.Addrs.TCP = 1, set.Addrs()[0] // the first client uses TCP
	if cs, err = Connect(t.Context(), opts); err != nil {
		t.Fatal(err)
	}
	return cs, set.Close
}

// servers returns the options for a broker that clients of all kinds reach directly.
func servers(t *testing.T) Options {
	t.Helper()
	authority := testcert.NewCA(t)
	cert, key := testcert.PEM(t, authority, ca.Leaf{DNSNames: []string{"exchange.test"}})
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}}

	set, err := endpoints.Listen(func(i int, c net.Conn) {
		if i == 1 {
			c = tls.Server(c, config)
		}
		_ = serve(c, bufio.NewReader(c))
	}, "127.0.0.1:0", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(set.Close)
	ws := httptest.NewServer(http.HandlerFunc(serveWebSocket))
	t.Cleanup(ws.Close)
	wss := httptest.NewUnstartedServer(http.HandlerFunc(serveWebSocket))
	wss.TLS = config.Clone()
	wss.StartTLS()
	t.Cleanup(wss.Close)
	return Options{
		Addrs: Addrs{
			TCP: set.Addrs()[0], TLS: set.Addrs()[1],
			WebSocket: ws.Listener.Addr().String(), WebSocketTLS: wss.Listener.Addr().String(),
		},
		CA: authority.PEM(), ServerName: "exchange.test",
	}
}
