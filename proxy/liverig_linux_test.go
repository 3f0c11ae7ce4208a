package proxy

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// Packets of MQTT 5 in a live move.
var (
	pingreq        = []byte{0xc0, 0}
	pingresp       = []byte{0xd0, 0}
	newSession     = []byte{0x20, 3, 0, 0, 0}
	sessionPresent = []byte{0x20, 3, 1, 0, 0}
	badPassword    = []byte{0x20, 3, 0, 0x86, 0}
	takenOver      = []byte{0xe0, 1, 0x8e}
)

// message returns a PUBLISH of MQTT 5 with QoS 0.
func message(payload string) []byte {
	return testmqtt.Packet(0x30, testmqtt.String("t"), []byte{0}, []byte(payload))
}

// liveTransport is how both the client and the nodes are connected.
type liveTransport struct {
	version    uint16 // The TLS version, or 0 for no TLS.
	webSocket  bool
	terminated bool // The client's WebSocket ends in mqedge, so the nodes speak plain MQTT.
}

func eachLiveTransport(t *testing.T, test func(t *testing.T, l *liveRig)) {
	for _, tr := range transports {
		for name, transport := range map[string]liveTransport{
			"plain MQTT":           {version: tr.version},
			"WebSocket":            {version: tr.version, webSocket: true},
			"terminated WebSocket": {version: tr.version, webSocket: true, terminated: true},
		} {
			t.Run(tr.name+", "+name, func(t *testing.T) {
				t.Parallel()
				l := newLiveRig(t, transport)
				l.connect(connects("device")["5"])
				test(t, l)
			})
		}
	}
}

// liveRig is a listener that moves clients live between two nodes, which the test plays. Both nodes are reached with a PROXY header.
type liveRig struct {
	*rig
	liveTransport
	t         *testing.T
	settings  *Settings
	addrs     []string
	connected chan *net.TCPConn // by either node
	client    net.Conn
	header    http.Header // The header of the client's WebSocket request.
	old       *node
	results   chan served.MoveResult
}

// node is a node's side of one connection.
type node struct {
	net.Conn
	addr    string
	sees    string // the client's IP address as EMQX takes it: from the PROXY header, else from X-Forwarded-For, else from the socket
	opening string // the PROXY header, and the request for a WebSocket without its key
	connect []byte
}

func newLiveRig(t *testing.T, tr liveTransport) *liveRig {
	l := prepareLiveRig(t, tr)
	l.use(newRig(t, l.settings, l.addrs...))
	return l
}

// prepareLiveRig starts the nodes. The caller passes a listener for them to use.
func prepareLiveRig(t *testing.T, tr liveTransport) *liveRig {
	l := &liveRig{liveTransport: tr, t: t, settings: settings(MQTT), connected: make(chan *net.TCPConn, 4), results: make(chan served.MoveResult, 1)}
	l.header = http.Header{"Cookie": {"token=1"}}
	s := l.settings
	s.Route.MoveLive, s.Route.Dialer.Proxy, s.Route.Dialer.Sources = true, 2, sourcesOf(100, "127.0.0.1")
	if tr.webSocket {
		s.Protocol, s.TerminateWebSocket = MQTTOverWebSocket, tr.terminated
	}
	if tr.version != 0 {
		config := clientTLS(t)
		s.TLS, s.Route.Dialer.TLS = serverTLS(t), func(string) *tls.Config { return config }
		s.TLS.ClientAuth, s.TLS.ClientCAs = tls.RequireAndVerifyClientCert, roots(t)
	}
	for range 2 {
		l.addrs = append(l.addrs, newEndpoint(t, func(c *net.TCPConn) {
			l.connected <- c
			<-t.Context().Done()
		}).addr)
	}
	return l
}

func (l *liveRig) use(r *rig) {
	l.rig = r
	r.moveStageTimeout = testTimeout
}

// connect connects the client, which the first node accepts.
func (l *liveRig) connect(packet []byte) {
	t := l.t
	l.dialClient()
	send(t, l.client, packet)
	l.old = l.accept()
	l.old.readConnect(t)
	send(t, l.old, newSession)
	l.expect(l.client, newSession)
}

// dialClient connects the client up to its CONNECT.
func (l *liveRig) dialClient() {
	t := l.t
	l.client = l.dial(t)
	if l.version != 0 {
		config := clientTLS(t)
		config.MaxVersion, config.Certificates = l.version, []tls.Certificate{deviceCertificate(t)}
		l.client = tlsClient(t, l.client, config)
	}
	if l.webSocket {
		l.client = &messageConn{Conn: l.client, ws: forwardedClient(t, l.client, l.header)}
	}
}

// accept returns the next connection to a node, before its CONNECT.
func (l *liveRig) accept() *node {
	t := l.t
	t.Helper()
	var tcp *net.TCPConn
	testwait.Until(t, "a connection to a node", func() bool {
		select {
		case tcp = <-l.connected:
		default:
		}
		return tcp != nil
	})
	tcp.SetDeadline(time.Now().Add(testTimeout))
	n := &node{Conn: tcp, addr: tcp.LocalAddr().String(), sees: tcp.RemoteAddr().(*net.TCPAddr).IP.String()}
	sendsHeader := l.settings.Route.Dialer.Proxy != 0
	if sendsHeader {
		header, rest := receiveHeader(t, tcp)
		raw, err := header.Format()
		must.Succeed(t, err)
		n.Conn, n.opening, n.sees = buffered{tcp, rest}, string(raw), header.SourceAddr.(*net.TCPAddr).IP.String()
	}
	if l.version != 0 {
		config := serverTLS(t)
		config.MaxVersion = l.version
		secure := tls.Server(n.Conn, config)
		must.Succeed(t, secure.Handshake())
		n.Conn = secure
	}
	if l.webSocket && !l.terminated {
		request, err := http.ReadRequest(bufio.NewReader(n.Conn))
		must.Succeed(t, err)
		c, err := (&websocket.Upgrader{Subprotocols: []string{"mqtt"}}).Upgrade(hijacked{httptest.NewRecorder(), n.Conn}, request, nil)
		must.Succeed(t, err)
		tcp.SetDeadline(time.Now().Add(testTimeout))
		request.Header.Del("Sec-WebSocket-Key")
		if !sendsHeader {
			n.sees = request.Header.Get("X-Forwarded-For")
		}
		n.Conn, n.opening = &messageConn{Conn: n.Conn, ws: c}, fmt.Sprint(n.opening, request.Host, request.URL, request.Header)
	}
	return n
}

func (n *node) readConnect(t *testing.T) {
	t.Helper()
	var err error
	_, n.connect, err = mqtt.ReadConnect(n, nil, 1<<16)
	must.Succeed(t, err)
}

func (l *liveRig) expect(c io.Reader, packets ...[]byte) {
	l.t.Helper()
	want := slices.Concat(packets...)
	if got := receive(l.t, c, len(want)); !bytes.Equal(got, want) {
		l.t.Fatalf("got %.40x, want %.40x", got, want)
	}
}

// exchange checks that messages arrive in both directions, and that nothing else does.
func (l *liveRig) exchange(n *node) {
	l.t.Helper()
	send(l.t, l.client, message("up"))
	l.expect(n, message("up"))
	send(l.t, n, message("down"))
	l.expect(l.client, message("down"))
}

func (l *liveRig) conn() served.Conn { return l.open(l.t, 1)[0] }

func (l *liveRig) startMove() {
	l.conn().Move(reason.EndpointDrained, func(r served.MoveResult) { l.results <- r })
}

// beginMove moves the client up to the moment at which the new node has its CONNECT.
func (l *liveRig) beginMove() *node {
	l.t.Helper()
	l.startMove()
	return l.beginAttempt()
}

// beginAttempt plays the old node until the next one has got CONNECT.
func (l *liveRig) beginAttempt() *node {
	l.t.Helper()
	next := l.accept()
	l.expect(l.old, pingreq)
	send(l.t, l.old, pingresp)
	next.readConnect(l.t)
	return next
}

// takeOver plays both nodes up to the new node's PINGRESP, which is not sent.
func (l *liveRig) takeOver(next *node) {
	l.t.Helper()
	send(l.t, l.old, takenOver)
	l.old.Close()
	send(l.t, next, sessionPresent)
	l.expect(next, pingreq)
}

// completeMove ends what beginMove has begun.
func (l *liveRig) completeMove(next *node) {
	l.t.Helper()
	l.takeOver(next)
	send(l.t, next, pingresp)
	if r := l.wantResult(served.Moved, ""); r.Endpoint != next.addr || r.Pause <= 0 || next.addr == l.old.addr {
		l.t.Errorf("%+v, after a move from %s to %s", r, l.old.addr, next.addr)
	}
	if next.sees != l.old.sees {
		l.t.Errorf("the new node sees the client at %s, the old one at %s", next.sees, l.old.sees)
	}
	if next.opening != l.old.opening {
		l.t.Errorf("the new node got %q, the old one %q", next.opening, l.old.opening)
	}
	l.old = next
}

func (l *liveRig) wantResult(outcome served.MoveOutcome, why string) served.MoveResult {
	l.t.Helper()
	testwait.Until(l.t, "the result of the move", func() bool { return len(l.results) > 0 })
	r := <-l.results
	if r.Outcome != outcome || r.Reason != why {
		l.t.Fatalf("%+v, want outcome %d and reason %q", r, outcome, why)
	}
	return r
}

// messageConn reads and writes the binary messages of a WebSocket. It reads the beginning of a message without waiting for its end.
type messageConn struct {
	net.Conn
	ws      *websocket.Conn
	message io.Reader // nil between messages
}

func (c *messageConn) Read(p []byte) (n int, err error) {
	for n == 0 && err == nil {
		if c.message == nil {
			if _, c.message, err = c.ws.NextReader(); err != nil {
				return 0, err
			}
		}
		if n, err = c.message.Read(p); err == io.EOF {
			c.message, err = nil, nil
		}
	}
	return n, err
}

func (c *messageConn) Write(p []byte) (int, error) {
	return len(p), c.ws.WriteMessage(websocket.BinaryMessage, p)
}

type hijacked struct {
	http.ResponseWriter
	conn net.Conn
}

func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(bufio.NewReader(h.conn), bufio.NewWriter(h.conn)), nil
}
