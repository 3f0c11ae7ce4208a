package proxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/route"
	"github.com/mqedge/mqedge/proxy/web"
)

// autoRig is a listener for all protocols. gRPC goes to callers if the client is at 127.0.0.2, requests for the host dash to an application, and
// MQTT to an endpoint, which has another port for WebSockets.
type autoRig struct {
	*rig
	node    *endpoint
	callers callers
}

func newAutoRig(t *testing.T, change func(*Settings)) *autoRig {
	t.Helper()
	a := &autoRig{node: newEndpoint(t, nil), callers: newCallers()}
	s := settings(Auto)
	_, port, err := net.SplitHostPort(webSocketEndpoint(t, connackOf(5, 0)))
	must.Succeed(t, err)
	s.Route.WebSocketPort, err = strconv.Atoi(port)
	must.Succeed(t, err)
	s.Route.Upstream = newPool(a.node.addr)
	dashboard := web.NewUpstream(newPool(application(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%s %s %s %s", r.Method, r.Host, r.URL.Path, body)
			return
		}
		if c, err := new(websocket.Upgrader).Upgrade(w, r, nil); err == nil {
			c.WriteMessage(websocket.TextMessage, []byte("application"))
			c.Close()
		}
	})))
	dashboard.Configure(upstreamSettings())
	t.Cleanup(dashboard.Close)
	s.Routes = &Routes{
		Table: route.NewTable([]route.Rule{
			{Protocols: []string{"grpc"}, Source: route.NewNetworks(prefixes("127.0.0.2/32"))},
			{Protocols: []string{"http", "websocket"}, Host: route.NewPatterns([]string{"dash"})},
		}),
		Choices: []Choice{
			{Name: "hooks", Upstream: "hooks", Route: &Route{Calls: a.callers}},
			{Name: "dash", Upstream: "dash", Route: &Route{Requests: dashboard}},
			{Upstream: "emqx", Route: &s.Route},
		},
	}
	change(s)
	a.rig = newRig(t, s)
	return a
}

// eachAuto runs a test without TLS and with both of its versions. enter is called with the protocols that the client offers.
func eachAuto(t *testing.T, test func(t *testing.T, a *autoRig, enter func(c *net.TCPConn, offered ...string) stream)) {
	eachTransport(t, func(t *testing.T, secure func(*Settings), _ func(*net.TCPConn) stream) {
		var config *tls.Config
		a := newAutoRig(t, func(s *Settings) {
			if secure(s); s.TLS != nil {
				s.TLS.NextProtos = []string{"http/1.1", "mqtt", "h2"}
				config = clientTLS(t)
				if strings.Contains(t.Name(), "1.2") {
					config.MaxVersion = tls.VersionTLS12
				}
			}
		})
		test(t, a, func(c *net.TCPConn, offered ...string) stream {
			if config == nil {
				return c
			}
			own := config.Clone()
			own.NextProtos = offered
			return tlsClient(t, c, own)
		})
	})
}

func TestOnePortServesMQTTInAnyPieces(t *testing.T) {
	t.Parallel()
	eachAuto(t, func(t *testing.T, a *autoRig, enter func(*net.TCPConn, ...string) stream) {
		connect := connects("device")["5"]
		client := enter(a.dial(t))
		sendEach(client, connect)
		node := a.node.next(t)
		receiveText(t, node, string(connect))
		send(t, node, connackOf(5, 0))
		receiveText(t, client, string(connackOf(5, 0)))
		if got := a.list("device", 0); len(got) != 1 {
			t.Errorf("connections: %+v", got)
		}
	})
}

func TestOnePortServesWebSocketsOfMQTTAndOfApplications(t *testing.T) {
	t.Parallel()
	eachAuto(t, func(t *testing.T, a *autoRig, enter func(*net.TCPConn, ...string) stream) {
		device := webSocketClient(t, enter(a.dial(t), "http/1.1"))
		must.Succeed(t, device.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
		if _, got, err := device.ReadMessage(); err != nil || string(got) != string(connackOf(5, 0)) {
			t.Fatalf("got %x, %v", got, err)
		}
		if got := a.list("browser", 0); len(got) != 1 {
			t.Errorf("connections: %+v", got)
		}
		page := forwardedClient(t, enter(a.dial(t), "http/1.1"), http.Header{"Host": {"dash"}})
		if _, got, err := page.ReadMessage(); err != nil || string(got) != "application" {
			t.Errorf("got %q, %v", got, err)
		}
		a.node.wantNoDials(t)
	})
}

func TestOnePortChoosesAnUpstreamForEachRequest(t *testing.T) {
	t.Parallel()
	eachAuto(t, func(t *testing.T, a *autoRig, enter func(*net.TCPConn, ...string) stream) {
		client := enter(a.dial(t), "h2", "http/1.1")
		answers := bufio.NewReader(client)
		for _, c := range []struct{ request, want string }{
			{"POST /x HTTP/1.1\r\nHost: dash\r\nContent-Length: 4\r\n\r\nbody", "200 POST dash /x body"},
			{"GET / HTTP/1.1\r\nHost: other\r\n\r\n", "404 404 Not Found: no route serves this request\n"},
			{"GET /y HTTP/1.1\r\nHost: dash\r\n\r\n", "200 GET dash /y "},
		} {
			sendEach(client, []byte(c.request))
			answer, err := http.ReadResponse(answers, nil)
			must.Succeed(t, err)
			body, err := io.ReadAll(answer.Body)
			must.Succeed(t, err)
			if got := fmt.Sprint(answer.StatusCode, " ", string(body)); got != c.want {
				t.Errorf("%q: got %q, want %q", c.request, got, c.want)
			}
		}
		if n := a.Stats().Accepted; n != 1 {
			t.Errorf("%d connections", n)
		}
	})
}

// ask sends a request on a connection that stays open, and returns the body of the answer.
func ask(t *testing.T, c net.Conn, fields string) string {
	t.Helper()
	send(t, c, []byte("GET /page HTTP/1.1\r\n"+fields+"\r\n\r\n"))
	answer, err := http.ReadResponse(bufio.NewReader(c), nil)
	must.Succeed(t, err)
	body, err := io.ReadAll(answer.Body)
	must.Succeed(t, err)
	return string(body)
}

func TestAConnectionCarriesMQTTAfterRequests(t *testing.T) {
	t.Parallel()
	eachAuto(t, func(t *testing.T, a *autoRig, enter func(*net.TCPConn, ...string) stream) {
		c := enter(a.dial(t), "http/1.1")
		for range 2 {
			if body := ask(t, c, "Host: dash"); body != "GET dash /page " {
				t.Errorf("got %q", body)
			}
		}
		device := webSocketClient(t, c)
		must.Succeed(t, device.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
		if _, got, err := device.ReadMessage(); err != nil || string(got) != string(connackOf(5, 0)) {
			t.Fatalf("got %x, %v", got, err)
		}
		if got := a.list("", 0); len(got) != 1 || got[0].ClientID != "browser" || got[0].Upstream != "test" {
			t.Errorf("connections: %+v", got)
		}
		if s := a.Stats(); s.Accepted != 1 || s.Requests["2xx"] != 2 || s.Routes[1].Clients != 2 || s.Routes[2].Clients != 1 {
			t.Errorf("stats: %+v", s)
		}
		if n := a.Kick("browser"); n != 1 {
			t.Errorf("%d were disconnected", n)
		}
		if l := a.lines(t, 3)[2]; l.ClientID != "browser" || l.Reason != "kicked" || l.Status != 200 || (l.Protocol != "") != (a.settings.Load().TLS != nil) {
			t.Errorf("access log: %+v", l)
		}
	})
}

func TestABalancerNamesTheClientAfterRequestsOfOthers(t *testing.T) {
	t.Parallel()
	broker, told := webSocketBroker(t)
	a := newAutoRig(t, func(s *Settings) {
		s.TrustForwarded, s.MaxConnectionsPerIP, s.Route.Dialer.Proxy = prefixes("127.0.0.1/32"), 1, 2
		_, port, err := net.SplitHostPort(broker)
		must.Succeed(t, err)
		s.Route.WebSocketPort, err = strconv.Atoi(port)
		must.Succeed(t, err)
	})
	enter := func(client string) *websocket.Conn {
		c := a.dial(t)
		ask(t, c, "Host: dash\r\nX-Forwarded-For: 203.0.113.1")
		return forwardedClient(t, c, xForwardedFor(client))
	}
	if code := introduce(t, enter("203.0.113.9"), "browser"); code != 0 {
		t.Fatalf("refused with %#x", code)
	}
	if got := <-told; got != "203.0.113.9:0 203.0.113.9" {
		t.Errorf("the endpoint was told %q", got)
	}
	if got := a.list("browser", 0); len(got) != 1 || got[0].Client.Addr().String() != "203.0.113.9" {
		t.Errorf("connections: %+v", got)
	}
	if code := introduce(t, enter("203.0.113.9"), "second"); code != mqtt.QuotaExceeded {
		t.Errorf("another one of the same address got %#x", code)
	}
}

func TestAClosedConnectionEndsItsSuccessor(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*conn){
		"at once":    func(c *conn) { c.closeNow("test_over") },
		"gracefully": func(c *conn) { c.closeGracefully(reason.Shutdown, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			a := newAutoRig(t, func(*Settings) {})
			c := a.dial(t)
			ask(t, c, "Host: dash")
			before := slices.Collect(a.conns.each)[0] // as a drain may have found it
			device := webSocketClient(t, c)
			must.Succeed(t, device.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
			_, _, err := device.ReadMessage()
			must.Succeed(t, err)
			end(before)
			receiveEnd(t, c)
			a.lines(t, 2)
		})
	}
}

func TestOnePortServesHTTP2AndCalls(t *testing.T) {
	t.Parallel()
	eachAuto(t, func(t *testing.T, a *autoRig, enter func(*net.TCPConn, ...string) stream) {
		send(t, enter(a.dialFrom(t, "127.0.0.2"), "h2"), []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
		select {
		case c := <-a.callers.served:
			if n := a.Stats().ActiveGRPC; n != 1 {
				t.Errorf("%d connections for calls", n)
			}
			c.Close("test_over")
			testwait.Until(t, "no connection for calls", func() bool { return a.Stats().ActiveGRPC == 0 })
		case <-time.After(testTimeout):
			t.Fatal("no connection came to the callers")
		}

		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetUnencryptedHTTP2(true)
		transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return enter(a.dial(t), "h2"), nil }
		defer transport.CloseIdleConnections()
		request, err := http.NewRequest("GET", "http://dash/z", nil)
		must.Succeed(t, err)
		answer, err := transport.RoundTrip(request)
		must.Succeed(t, err)
		defer answer.Body.Close()
		if body, err := io.ReadAll(answer.Body); err != nil || string(body) != "GET dash /z " || answer.ProtoMajor != 2 {
			t.Errorf("got %s %q, %v", answer.Proto, body, err)
		}
	})
}

func TestClientsWithoutTheRequiredTLSLearnWhy(t *testing.T) {
	t.Parallel()
	secure := func(s *Settings) { s.TLS = serverTLS(t) }
	for begin, reason := range map[string]string{
		string(connects("device")["5"]): "tls_required", "PRI * HTTP/2.0\r\n\r\n": "tls_required", "\x00\x01\x02\x03\x04": "tls_failed", "": "client_gone",
	} {
		a := newAutoRig(t, secure)
		client := a.dial(t)
		send(t, client, []byte(begin))
		must.Succeed(t, client.CloseWrite())
		receiveEnd(t, client)
		a.wantRefused(t, reason, 400)
	}

	a := newAutoRig(t, secure)
	client := a.dial(t)
	sendEach(client, []byte("GET /a?b=c HTTP/1.1\r\nHost: dash:8443\r\n\r\n"))
	answer, err := http.ReadResponse(bufio.NewReader(client), nil)
	must.Succeed(t, err)
	if got := answer.Header.Get("Location"); answer.StatusCode != 308 || got != "https://dash:8443/a?b=c" {
		t.Errorf("%s to %q", answer.Status, got)
	}
}

func TestClientsOfNoKnownProtocolAreRefusedInTime(t *testing.T) {
	t.Parallel()
	for begin, reason := range map[string]string{"\x16\x03\x01": "unknown_protocol", "ssh": "unknown_protocol", "P": "connect_timeout"} {
		a := newAutoRig(t, func(s *Settings) {
			if reason == "connect_timeout" {
				s.ConnectTimeout = 200 * time.Millisecond
			}
		})
		client := a.dial(t)
		send(t, client, []byte(begin))
		receiveEnd(t, client)
		a.wantRefused(t, reason, 400)
	}
}

func TestAnUnfinishedRequestOnOnePortEndsAsOnAListenerForHTTP(t *testing.T) {
	t.Parallel()
	for _, begin := range []string{"GET / HT", "POST / HTTP/1.1\r\nHo", "PRINT / HT"} {
		t.Run(strings.Fields(begin)[0], func(t *testing.T) {
			t.Parallel()
			a := newAutoRig(t, func(s *Settings) { s.HandshakeTimeout = brief })
			client := a.dial(t)
			send(t, client, []byte(begin))
			if got := string(receiveEnd(t, client)); !strings.HasPrefix(got, "HTTP/1.1 408 ") {
				t.Errorf("%q got %q", begin, got)
			}
			a.wantRefused(t, "client_timeout", 408)
		})
	}
}
