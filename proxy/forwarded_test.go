package proxy

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/admit"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// behindBalancer are settings for clients of an HTTP load balancer at 127.0.0.1.
func behindBalancer() *Settings {
	s := settings(MQTTOverWebSocket)
	s.TrustForwarded = prefixes("127.0.0.1/32", "10.0.0.0/8")
	s.Route.Dialer.Proxy = 2
	return s
}

// webSocketBroker expects a PROXY header, accepts every client, and sends what it is told of the client's address.
func webSocketBroker(t *testing.T) (addr string, told chan string) {
	t.Helper()
	told = make(chan string, 16)
	upgrader := websocket.Upgrader{Subprotocols: []string{"mqtt"}}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		told <- r.RemoteAddr + " " + r.Header.Get("X-Forwarded-For") + r.Header.Get("Forwarded")
		c, err := upgrader.Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer c.Close()
		for {
			if _, _, err := c.ReadMessage(); err != nil {
				return
			}
			c.WriteMessage(websocket.BinaryMessage, connackOf(5, 0))
		}
	}))
	s.Listener = &proxyproto.Listener{Listener: s.Listener}
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), told
}

func xForwardedFor(value string) http.Header { return http.Header{"X-Forwarded-For": {value}} }

// introduce sends a CONNECT and returns the reason code of the answer.
func introduce(t *testing.T, c *websocket.Conn, id string) byte {
	t.Helper()
	must.Succeed(t, c.WriteMessage(websocket.BinaryMessage, connects(id)["5"]))
	_, got, err := c.ReadMessage()
	if err != nil || len(got) < 4 || got[0] != 0x20 {
		t.Fatalf("got %x, %v instead of a CONNACK", got, err)
	}
	return got[3]
}

func TestTheClientIsTheOneThatATrustedBalancerNames(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		for fields, want := range map[string]string{
			"X-Forwarded-For: 1.2.3.4, 203.0.113.9, 10.0.0.7": "203.0.113.9:0",
			`Forwarded: for="[2001:db8::9]:4711";proto=https`: "[2001:db8::9]:4711",
		} {
			s := behindBalancer()
			secure(s)
			broker, told := webSocketBroker(t)
			r := newRig(t, s, broker)
			name, value, _ := strings.Cut(fields, ": ")
			client := forwardedClient(t, enter(r.dial(t)), http.Header{name: {value}})
			if code := introduce(t, client, "browser"); code != 0 {
				t.Fatalf("refused with %#x", code)
			}
			addr, _, _ := strings.Cut(strings.Trim(want, "["), "]")
			addr = strings.TrimSuffix(addr, ":0")
			if got := <-told; got != want+" "+addr {
				t.Errorf("%s: the endpoint was told %q", fields, got)
			}
			if got := r.list("browser", 0); len(got) != 1 || got[0].Client.String() != want || got[0].Peer.Addr().String() != "127.0.0.1" {
				t.Errorf("%s: connections %+v", fields, got)
			}
			client.Close()
			if l := r.wantClosed(t, "client_closed"); l.ForwardedAddr != addr || l.RemoteAddr != "127.0.0.1" || l.ProxyProtocolAddr != "" {
				t.Errorf("%s: access log %+v", fields, l)
			}
		}
	})
}

func TestTheBalancerMayItselfBeNamedByAProxyHeader(t *testing.T) {
	t.Parallel()
	s := behindBalancer()
	s.Trust = prefixes("127.0.0.1/32")
	s.TrustForwarded = prefixes("192.0.2.7/32") // theClient
	broker, told := webSocketBroker(t)
	r := newRig(t, s, broker)
	client := forwardedClient(t, &withPrefix{r.dial(t), headerOf(t, 2)}, xForwardedFor("203.0.113.9"))
	introduce(t, client, "browser")
	if got := <-told; got != "203.0.113.9:0 203.0.113.9" {
		t.Errorf("the endpoint was told %q", got)
	}
	client.Close()
	if l := r.wantClosed(t, "client_closed"); l.ForwardedAddr != "203.0.113.9" || l.ProxyProtocolAddr != "192.0.2.7" {
		t.Errorf("access log: %+v", l)
	}
}

func TestNobodyElseIsBelievedAboutTheClient(t *testing.T) {
	t.Parallel()
	broker, told := webSocketBroker(t)
	s := behindBalancer()
	s.Deny = networks("203.0.113.0/24")
	r := newRig(t, s, broker)
	tcp := r.dialFrom(t, stranger)
	client := forwardedClient(t, tcp, xForwardedFor("203.0.113.9"))
	introduce(t, client, "browser")
	if got, want := <-told, tcp.LocalAddr().String()+" "+stranger; got != want {
		t.Errorf("the endpoint was told %q, want %q", got, want)
	}
	client.Close()
	if l := r.wantClosed(t, "client_closed"); l.ForwardedAddr != "" {
		t.Errorf("access log: %+v", l)
	}
}

// upgradeWith is a request with another field.
func upgradeWith(field string) []byte {
	return []byte("GET /mqtt HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n" +
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n" + field + "\r\n\r\n")
}

func TestAllowAndDenyAreForTheClientOfABalancer(t *testing.T) {
	t.Parallel()
	for name, rule := range map[string]func(*Settings){
		"deny":  func(s *Settings) { s.Deny = networks("203.0.113.9/32") },
		"allow": func(s *Settings) { s.Allow = networks("203.0.113.10/32") }, // not the balancer either
	} {
		t.Run(name, func(t *testing.T) {
			broker, _ := webSocketBroker(t)
			s := behindBalancer()
			rule(s)
			r := newRig(t, s, broker)
			if code := introduce(t, forwardedClient(t, r.dial(t), xForwardedFor("203.0.113.10")), "allowed"); code != 0 {
				t.Errorf("refused with %#x", code)
			}
			denied := r.dial(t)
			sendEach(denied, upgradeWith("X-Forwarded-For: 203.0.113.9"))
			if got := string(receiveEnd(t, denied)); !strings.HasPrefix(got, "HTTP/1.1 403 ") {
				t.Errorf("got %q", got)
			}
			if l := r.lines(t, 1)[0]; l.Reason != "denied" || l.Status != 403 || l.ForwardedAddr != "203.0.113.9" {
				t.Errorf("access log: %+v", l)
			}
		})
	}
}

func TestARequestThatMayHideItsClientIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t, behindBalancer(), testport.Reserve(t))
	client := r.dial(t)
	send(t, client, upgradeWith("X-Forwarded-For: 203.0.113.9\r\nForwarded: for=1.2.3.4"))
	if got := string(receiveEnd(t, client)); !strings.HasPrefix(got, "HTTP/1.1 400 ") || !strings.Contains(got, "different clients") {
		t.Errorf("got %q", got)
	}
	r.wantRefused(t, "not_websocket", 400)
}

func TestTheLimitByAddressIsForTheClientsOfABalancer(t *testing.T) {
	t.Parallel()
	broker, _ := webSocketBroker(t)
	s := behindBalancer()
	s.MaxConnectionsPerIP = 1
	r := newRig(t, s, broker)
	for _, addr := range []string{"203.0.113.1", "203.0.113.2"} {
		if code := introduce(t, forwardedClient(t, r.dial(t), xForwardedFor(addr)), addr); code != 0 {
			t.Errorf("%s was refused with %#x", addr, code)
		}
	}
	if code := introduce(t, forwardedClient(t, r.dial(t), xForwardedFor("203.0.113.2")), "again"); code != mqtt.QuotaExceeded {
		t.Errorf("the second of an address got %#x", code)
	}
	if l := r.lines(t, 1)[0]; l.Reason != "max_connections_per_ip" || l.Status != 503 || l.ForwardedAddr != "203.0.113.2" {
		t.Errorf("access log: %+v", l)
	}
}

func TestTheConnectRateAppliesBehindABalancer(t *testing.T) {
	t.Parallel()
	broker, _ := webSocketBroker(t)
	s := behindBalancer()
	s.ConnectRate = admit.Limit{PerSecond: 1, Burst: 1}
	r := newRig(t, s, broker)
	testwait.Until(t, "a client over the rate", func() bool {
		return introduce(t, forwardedClient(t, r.dial(t), xForwardedFor("203.0.113.1")), "eager") == mqtt.ConnectionRateExceeded
	})
	if l := r.lines(t, 1)[0]; l.Reason != "connect_rate" || l.Status != 503 || l.ForwardedAddr != "203.0.113.1" {
		t.Errorf("access log: %+v", l)
	}
}

func TestTheCertificateOfAnHTTPBalancerIsNotTheClients(t *testing.T) {
	t.Parallel()
	broker, _ := webSocketBroker(t)
	s := behindBalancer()
	s.TLS = serverTLS(t)
	s.TLS.ClientAuth, s.TLS.ClientCAs = tls.RequireAndVerifyClientCert, roots(t)
	r := newRig(t, s, broker)
	config := clientTLS(t)
	config.Certificates = []tls.Certificate{certificate(t, ca.Leaf{CommonName: "balancer", Client: true})}
	for fields, want := range map[string]string{"X-Forwarded-For": "", "X-Other": ""} {
		client := forwardedClient(t, tlsClient(t, r.dial(t), config), http.Header{fields: {"203.0.113.9"}})
		introduce(t, client, fields)
		if got := r.relayed(t, fields); got.CommonName != want {
			t.Errorf("with %s: connections %+v, want the common name %q", fields, got, want)
		}
	}
}

func TestAHealthCheckIsAnsweredWhileTheListenerIsFull(t *testing.T) {
	t.Parallel()
	broker, _ := webSocketBroker(t)
	s := behindBalancer()
	s.MaxConnections, s.HealthPath, s.Ready = 1, "/health", func() bool { return true }
	r := newRig(t, s, broker)
	introduce(t, webSocketClient(t, r.dial(t)), "only")
	balancer := r.dial(t)
	send(t, balancer, []byte("GET /health HTTP/1.0\r\n\r\n"))
	if got := string(receiveEnd(t, balancer)); !strings.HasPrefix(got, "HTTP/1.1 200 ") {
		t.Errorf("got %q", got)
	}
}

func TestAHealthCheckOfABalancerIsAnswered(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		for ready, status := range map[bool]int{true: 200, false: 503} {
			for _, request := range []string{
				"GET /health HTTP/1.0\r\n\r\n", // HAProxy
				"GET /health HTTP/1.1\r\nHost: x\r\nConnection: keep-alive\r\n\r\n",
			} {
				e := newEndpoint(t, nil)
				s := behindBalancer()
				s.Allow = networks("203.0.113.0/24")
				s.HealthPath, s.Ready = "/health", func() bool { return ready }
				secure(s)
				r := newRig(t, s, e.addr)
				balancer := enter(r.dial(t))
				sendEach(balancer, []byte(request))
				got, err := io.ReadAll(balancer) // no reset
				if err != nil || !strings.HasPrefix(string(got), fmt.Sprintf("HTTP/1.1 %d ", status)) || !bytes.Contains(got, []byte("\r\nConnection: close\r\n")) {
					t.Errorf("%q got %q, %v", request, got, err)
				}
				balancer.Close()
				if l := r.lines(t, 1)[0]; l.Reason != "health_check" || l.Status != status {
					t.Errorf("access log: %+v", l)
				}
				if s := r.Stats(); s.Closed["health_check"] != 1 || len(s.Refused) != 0 || s.LastRefusal != "" {
					t.Errorf("counted as %+v", s)
				}
				e.wantNoDials(t)
			}
		}
	})
}
