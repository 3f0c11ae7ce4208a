package proxy

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
)

// wantReset reads from the TCP connection of an endpoint until it ends.
func wantReset(t *testing.T, c net.Conn, want bool) {
	t.Helper()
	c.SetDeadline(time.Now().Add(testTimeout))
	if _, err := io.Copy(io.Discard, c); want && !errors.Is(err, syscall.ECONNRESET) || !want && err != nil {
		t.Errorf("the connection to the endpoint ended with %v; want a reset: %v", err, want)
	}
}

// unansweredClient has a client send CONNECT. It returns the client, and the TCP connection of the endpoint that has
// received the packet.
type unansweredClient func(t *testing.T, s *Settings) (r *rig, client, node net.Conn)

func unansweredMQTT(secure bool) unansweredClient {
	return func(t *testing.T, s *Settings) (*rig, net.Conn, net.Conn) {
		e := newEndpoint(t, nil)
		if secure {
			s.Route.Dialer.TLS = upstreamTLS(t)
		}
		r := newRig(t, s, e.addr)
		client := r.dial(t)
		send(t, client, connects("device")["5"])
		node := e.next(t)
		from := net.Conn(node)
		if secure {
			from = tls.Server(node, &tls.Config{Certificates: []tls.Certificate{certificate(t, ca.Leaf{IPs: []net.IP{net.IPv4(127, 0, 0, 1)}})}})
		}
		_, _, err := mqtt.ReadConnect(from, nil, 1<<16)
		must.Succeed(t, err)
		return r, client, node
	}
}

func unansweredWebSocket(t *testing.T, s *Settings) (*rig, net.Conn, net.Conn) {
	nodes := make(chan net.Conn, 1)
	s.Protocol = MQTTOverWebSocket
	r := newRig(t, s, application(t, func(w http.ResponseWriter, r *http.Request) {
		if c, err := (&websocket.Upgrader{Subprotocols: []string{"mqtt"}}).Upgrade(w, r, nil); err == nil {
			c.ReadMessage()
			nodes <- c.NetConn()
		}
	}))
	client := r.dial(t)
	must.Succeed(t, webSocketClient(t, client).WriteMessage(websocket.BinaryMessage, connects("device")["5"]))
	testwait.Until(t, "CONNECT", func() bool { return len(nodes) > 0 })
	node := <-nodes
	t.Cleanup(func() { node.Close() })
	return r, client, node
}

func TestAnAbandonedCONNECTIsReset(t *testing.T) {
	t.Parallel()
	for way, begin := range map[string]unansweredClient{"TCP": unansweredMQTT(false), "TLS": unansweredMQTT(true), "WebSocket": unansweredWebSocket} {
		for why, end := range map[string]func(*rig, net.Conn){
			"timeout":     nil,
			"client left": func(_ *rig, client net.Conn) { client.Close() },
			"kick":        func(r *rig, _ net.Conn) { r.Kick("device") },
			"shutdown":    func(r *rig, _ net.Conn) { CloseAll([]*Listener{r.Listener}, reason.Shutdown) },
		} {
			t.Run(way+"/"+why, func(t *testing.T) {
				t.Parallel()
				if why == "client left" {
					needPeerClosed(t)
				}
				s := settings(MQTT)
				if end == nil {
					s.Route.ConnackTimeout = 200 * time.Millisecond
				}
				r, client, node := begin(t, s)
				if end != nil {
					end(r, client)
				}
				wantReset(t, node, true)
			})
		}
	}
}

func TestAnEndpointThatDeclinesIsNotReset(t *testing.T) {
	t.Parallel()
	_, _, node := unansweredMQTT(false)(t, settings(MQTT))
	_, err := node.Write(connackOf(5, 0x88))
	must.Succeed(t, err)
	wantReset(t, node, false)
}

func TestARequestThatTimesOutIsReset(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	s := settings(HTTP)
	r := newWebRig(t, s, e.addr)
	u := upstreamSettings()
	u.AnswerTimeout = 100 * time.Millisecond
	s.Route.Requests.Configure(u)
	if response, _ := r.do(t, http.MethodPost, "/", "order"); response.StatusCode != http.StatusGatewayTimeout {
		t.Errorf("status %d", response.StatusCode)
	}
	wantReset(t, e.next(t), true)
}

func TestAnAnsweredRequestIsNotReset(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	client := newWebRig(t, settings(HTTP), e.addr).dial(t)
	send(t, client, []byte("GET / HTTP/1.1\r\nHost: site\r\n\r\n"))
	node := e.next(t)
	receiveText(t, node, "GET")
	send(t, node, []byte("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"))
	wantReset(t, node, false)
}

func TestAFailingWebSocketPortDoesNotCountAgainstTheMQTTPort(t *testing.T) {
	t.Parallel()
	notFound := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(notFound.Close)
	for name, c := range map[string]struct {
		addr string
		tls  bool
	}{
		"refused":     {addr: testport.Reserve(t)},
		"not found":   {addr: notFound.Listener.Addr().String()},
		"no TLS":      {addr: notFound.Listener.Addr().String(), tls: true},
		"silent":      {addr: newEndpoint(t, func(c *net.TCPConn) { io.Copy(io.Discard, c) }).addr},
		"closes":      {addr: newEndpoint(t, func(*net.TCPConn) {}).addr},
		"unavailable": {addr: webSocketEndpoint(t, connackOf(5, 0x88))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settings(MQTTOverWebSocket)
			var err error
			s.Route.WebSocketPort, err = strconv.Atoi(c.addr[strings.LastIndexByte(c.addr, ':')+1:])
			must.Succeed(t, err)
			s.Route.Dialer.Timeout = 200 * time.Millisecond
			if c.tls {
				s.Route.Dialer.TLS = upstreamTLS(t)
			}
			p, asked := judging(t, s, 1, newEndpoint(t, nil), newEndpoint(t, nil))
			r := newRig(t, s)
			must.Succeed(t, webSocketClient(t, r.dial(t)).WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
			r.lines(t, 1)
			testwait.Until(t, "a probe of the MQTT port", func() bool { return asked.asked.Load() > 0 })
			for _, e := range p.Status().Endpoints {
				if e.Ejected || e.FailuresTotal != 0 {
					t.Errorf("%+v", e)
				}
			}
		})
	}
}
