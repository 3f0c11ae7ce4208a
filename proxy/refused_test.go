package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// refusedClient is a client that is not served, and what operators read about it.
type refusedClient struct {
	name     string
	settings func(*Settings)
	endpoint func(*net.TCPConn) // nil: none listens
	client   func(t *testing.T, c *net.TCPConn)
	want     refused.Entry // Error may be a part
}

func speaks(config func(*tls.Config)) func(*testing.T, *net.TCPConn) {
	return func(t *testing.T, c *net.TCPConn) {
		own := clientTLS(t)
		config(own)
		client := tls.Client(c, own)
		client.Write(connects("dev-7")["5"]) // the error is that of the handshake
		io.Copy(io.Discard, client)
	}
}

func sends(b []byte) func(*testing.T, *net.TCPConn) {
	return func(t *testing.T, c *net.TCPConn) {
		send(t, c, b)
		receiveEnd(t, c)
		c.Close()
	}
}

// answersOnce is an endpoint that answers CONNECT and closes.
func answersOnce(b []byte) func(*net.TCPConn) {
	return func(c *net.TCPConn) {
		receiveSome(c)
		c.Write(b)
	}
}

func receiveSome(c net.Conn) { c.Read(make([]byte, 1<<10)) }

func refusedClients(t *testing.T) []refusedClient {
	expired := time.Now().Add(-48 * time.Hour)
	secure := func(s *Settings) { s.TLS = serverTLS(t) }
	mutual := func(s *Settings) {
		secure(s)
		s.TLS.ClientAuth, s.TLS.ClientCAs = tls.RequireAndVerifyClientCert, roots(t)
	}
	return []refusedClient{
		{"an address that is denied", func(s *Settings) { s.Deny = networks("127.0.0.0/8") }, broker, sends(nil),
			refused.Entry{Reason: "denied", Error: "the address is in the deny list", Remedy: "take it out of the listener's deny or deny_file if the client may connect"}},
		{"an old version of TLS", secure, broker, speaks(func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS10 }),
			refused.Entry{Reason: "tls_failed", Error: "TLS 1.0 is not accepted", Remedy: "set tls.min_version", TLSVersion: "1.0", ServerName: "edge.test"}},
		{"an expired certificate", mutual, broker, speaks(func(c *tls.Config) {
			c.Certificates = []tls.Certificate{certificate(t, ca.Leaf{CommonName: "dev-7", Client: true, NotAfter: expired})}
		}), refused.Entry{
			Reason: "tls_failed", Error: "the client's certificate expired on " + expired.UTC().Format(time.DateOnly), Remedy: "renew it, or set tls.client_expiry_grace",
			TLSVersion: "1.3", ServerName: "edge.test", CommonName: "dev-7",
		}},
		{"no certificate", mutual, broker, speaks(func(*tls.Config) {}),
			refused.Entry{Reason: "tls_failed", Error: "the client has no certificate, which tls.client_auth requires", TLSVersion: "1.3", ServerName: "edge.test"}},
		{"a client that does not trust the certificate", secure, broker, speaks(func(c *tls.Config) { c.RootCAs = nil }),
			refused.Entry{Reason: "tls_failed", Error: "the client does not trust the server's certificate", TLSVersion: "1.3", ServerName: "edge.test"}},
		{"MQTT without TLS", secure, broker, sends(connects("dev-7")["5"]),
			refused.Entry{Reason: "tls_failed", Error: "the client does not use TLS, which this listener requires"}},
		{"HTTP", nil, broker, sends([]byte("GET / HTTP/1.1\r\n\r\n")),
			refused.Entry{Reason: "not_mqtt", Error: "it looks like HTTP", Remedy: "check the client's protocol and port"}},
		{"a request without an upgrade", func(s *Settings) { s.Protocol = MQTTOverWebSocket }, broker, sends([]byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n")),
			refused.Entry{Reason: "not_websocket", Error: "Upgrade: websocket"}},
		{"a client that closes", nil, broker, func(t *testing.T, c *net.TCPConn) { c.Close() },
			refused.Entry{Reason: "client_gone", Error: "the client closed the connection without sending anything"}},
		{"no node", nil, nil, sends(connects("dev-7")["5"]),
			refused.Entry{Reason: "upstream_failed", Error: "all 2 endpoints that were tried could not serve the client: connection refused", Remedy: "check that EMQX is running and listens on this address", ClientID: "dev-7", Username: "ann"}},
		{"busy nodes", nil, answersOnce([]byte{0x20, 2, 0, 3}), sends(connects("dev-7")["3.1.1"]),
			refused.Entry{Reason: "upstream_declined", Error: "all 2 endpoints that were tried refused with 'Server unavailable'", ClientID: "dev-7", Username: "ann"}},
		{"a wrong password", nil, answersOnce([]byte{0x20, 3, 0, 0x87, 0}), sends(connects("dev-7")["5"]),
			refused.Entry{Reason: "upstream_declined", Error: "refused with 'Not authorized'", Remedy: "check the user name and password at EMQX", ClientID: "dev-7", Username: "ann"}},
		{"a client id that another client has", nil, answersOnce(connack), sends(connects("dev-7")["3.1.1"]),
			refused.Entry{Reason: "upstream_closed", Error: "closed the connection soon after it had accepted the client", ClientID: "dev-7", Username: "ann"}},
		{"an endpoint without an answer", func(s *Settings) { s.Protocol = TCP }, receiveSomeOf, sends([]byte("hello")),
			refused.Entry{Reason: "upstream_closed", Error: "closed the connection without an answer"}},
	}
}

func receiveSomeOf(c *net.TCPConn) { receiveSome(c) }

func TestOperatorsLearnWhyAClientWasNotServed(t *testing.T) {
	t.Parallel()
	for _, c := range refusedClients(t) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := settings(MQTT)
			if c.settings != nil {
				c.settings(s)
			}
			endpoints := []string{testport.Reserve(t), testport.Reserve(t)}
			if c.endpoint != nil {
				endpoints = []string{newEndpoint(t, c.endpoint).addr, newEndpoint(t, c.endpoint).addr}
			}
			r := newRig(t, s, endpoints...)
			c.client(t, r.dial(t))
			line := r.lines(t, 1)[0]
			all := r.Refused(refused.Filter{})
			if len(all) != 1 {
				t.Fatalf("got %+v", all)
			}
			got, want := all[0], c.want
			if text := (refused.Explanation{What: got.Error, Remedy: got.Remedy}).String(); line.Error != text {
				t.Errorf("the access log has %q, want %q", line.Error, text)
			}
			if stats := r.Stats(); line.Reason != got.Reason || stats.Refused[got.Reason]+stats.ClosedEarly != 1 {
				t.Errorf("the reason is %s, but the access log has %s, and the counters are %+v", got.Reason, line.Reason, stats)
			}
			if !strings.Contains(got.Error, want.Error) || want.Remedy != "" && got.Remedy != want.Remedy || got.Remedy == "" {
				t.Errorf("got %q, remedy %q", got.Error, got.Remedy)
			}
			if got.Time.IsZero() || got.Count != 1 || got.Listener != "test" || got.Address != netip.MustParseAddr("127.0.0.1") || got.Protocol != string(s.Protocol) {
				t.Errorf("got %+v", got)
			}
			if got.Reason != want.Reason || got.ClientID != want.ClientID || got.Username != want.Username ||
				got.CommonName != want.CommonName || got.ServerName != want.ServerName || got.TLSVersion != want.TLSVersion {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestAServedClientIsNotAmongTheRefused(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, answersOnce(connack)) // as EMQX, which closes after DISCONNECT
	r := newRig(t, settings(MQTT), e.addr)
	c := r.dial(t)
	send(t, c, append(connects("dev-7")["5"], 0xe0, 0))
	receiveEnd(t, c)
	if l := r.lines(t, 1)[0]; l.Error != "" || len(r.Refused(refused.Filter{})) != 0 {
		t.Errorf("access log: %+v, refused: %+v", l, r.Refused(refused.Filter{}))
	}
}

func TestOperatorsLearnWhyARequestWasNotServed(t *testing.T) {
	t.Parallel()
	down := testport.Reserve(t)
	r := newWebRig(t, settings(HTTP), down)
	r.do(t, "GET", "/api?token=secret", "")
	want := fmt.Sprintf("GET %s/api: %s: connection refused", r.addr, down)
	if all := r.Refused(refused.Filter{}); len(all) != 1 || all[0].Error != want || all[0].Reason != "upstream_failed" || all[0].Protocol != "http" {
		t.Errorf("got %+v, want %s", all, want)
	}
	if l := r.lines(t, 1)[0]; !strings.HasPrefix(l.Error, want) {
		t.Errorf("access log: %+v", l)
	}
	if counted := r.Stats().RefusedRequests; counted["upstream_failed"] != 1 {
		t.Errorf("the refused requests are %v", counted)
	}
}

// An attack must not cost much more because its connections are remembered.
func BenchmarkRefusalsAreRemembered(b *testing.B) {
	s := settings(MQTT)
	s.Deny = networks("0.0.0.0/0")
	l := NewListener("test", carrier, nil, quiet, s)
	b.ReportAllocs()
	for n := range b.N {
		c := &setup{listener: l, settings: s, client: newClient(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), 1))}
		c.recordRefusal(&refusal{reason: reason.Denied})
	}
}
