package e2e

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// recorder is a broker that records its clients.
type recorder struct {
	*broker.Node
	mu      sync.Mutex
	clients map[string]broker.Client // by id, the latest
	refused []broker.Event
	came    int // Clients with a CONNECT.
	probed  int // Probes with a CONNECT.
}

// startBroker runs a broker that expects a PROXY header.
func startBroker(t testing.TB) *recorder {
	t.Helper()
	return startBrokerWith(t, broker.Options{ProxyProtocol: true})
}

func startBrokerWith(t testing.TB, o broker.Options) *recorder {
	t.Helper()
	r := &recorder{clients: make(map[string]broker.Client)}
	o.OnEvent, o.Addr = r.note, testport.Reserved(t, cmp.Or(o.Addr, "127.0.0.1:0"))
	b, err := broker.Start(o)
	must.Succeed(t, err)
	r.Node = b
	t.Cleanup(b.Close)
	return r
}

// startWebSocketBroker returns the address of a broker's port for MQTT over WebSocket.
func startWebSocketBroker(t testing.TB) string {
	t.Helper()
	b, err := broker.Start(broker.Options{WebSocketAddr: deadAddress(t)})
	must.Succeed(t, err)
	t.Cleanup(b.Close)
	return b.WebSocketAddr()
}

func (r *recorder) note(ev broker.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case ev.Kind == broker.Connected && namesProbe(ev.Client.ID):
		r.probed++
	case ev.Kind == broker.Connected:
		r.clients[ev.Client.ID] = ev.Client
		r.came++
	case ev.Kind == broker.Refused:
		r.refused = append(r.refused, ev)
	}
}

// client returns what the broker knows about a client that has received CONNACK.
func (r *recorder) client(t testing.TB, id string) broker.Client {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	c, ok := r.clients[id]
	if !ok {
		t.Fatalf("the broker never saw %s", id)
	}
	return c
}

// total returns the number of clients since the start.
func (r *recorder) total() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.came
}

// probes returns the number of probes that have logged in since the start.
func (r *recorder) probes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.probed
}

// endpoints formats addresses as the value of upstreams.NAME.endpoints.
func endpoints(addresses ...string) string {
	var items []string
	for _, a := range addresses {
		items = append(items, fmt.Sprintf("{address: %q}", a))
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// fake is an endpoint that calls a function of the test for each client.
type fake struct {
	net.Listener
	t         testing.TB
	mu        sync.Mutex
	conns     []net.Conn // since the start
	served    atomic.Int32
	accepting sync.WaitGroup
	serving   sync.WaitGroup
}

// startFake serves each client in its own goroutine and then closes its connection. At the end of the test it closes all. It answers the
// edge's probes itself, as a healthy endpoint, and so has to wait for the first bytes of each connection.
func startFake(t testing.TB, serve func(net.Conn)) *fake {
	t.Helper()
	return startFakeAt(t, "127.0.0.1:0", serve)
}

func startFakeAt(t testing.TB, address string, serve func(net.Conn)) *fake {
	t.Helper()
	return serveFake(t, testport.ListenAt(t, address), serve)
}

// startRawFake is startFakeAt for an endpoint that speaks first, or whose faults the probes must see. It serves every connection at once.
func startRawFake(t testing.TB, address string, serve func(net.Conn)) *fake {
	t.Helper()
	return acceptFake(t, testport.ListenAt(t, address), serve, func(net.Conn) bool { return false })
}

// serveFake is startFake with a listener that is open already.
func serveFake(t testing.TB, l net.Listener, serve func(net.Conn)) *fake {
	return acceptFake(t, l, serve, isProbe)
}

func acceptFake(t testing.TB, l net.Listener, serve func(net.Conn), isProbe func(net.Conn) bool) *fake {
	f := &fake{Listener: l, t: t}
	f.accepting.Go(func() {
		for {
			c, err := l.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil {
				t.Error(err)
				return
			}
			f.mu.Lock()
			f.conns = append(f.conns, c)
			f.mu.Unlock()
			f.serving.Go(func() {
				defer c.Close()
				if isProbe(c) {
					answerProbe(c)
					return
				}
				f.served.Add(1)
				serve(c)
			})
		}
	})
	t.Cleanup(f.stop)
	return f
}

func (f *fake) stop() {
	f.Close()
	f.accepting.Wait() // otherwise the last connection could stay open
	f.mu.Lock()
	for _, c := range f.conns {
		c.Close()
	}
	f.mu.Unlock()
	finishes(f.t, "the endpoint "+f.address(), f.serving.Wait)
}

func (f *fake) address() string { return f.Addr().String() }

// came returns the number of connections that the test's function has got since the start.
func (f *fake) came() int { return int(f.served.Load()) }

// acknowledge serves a connection as a broker that accepts every CONNECT and answers pings.
func acknowledge(c net.Conn) { acknowledgeFrom(bufio.NewReader(c), c) }

// acknowledgeFrom is acknowledge for a connection whose beginning has been read into r.
func acknowledgeFrom(r *bufio.Reader, c net.Conn) {
	for {
		kind, _, err := readPacket(r)
		if err != nil {
			return
		}
		switch kind {
		case packetConnect:
			_, err = c.Write([]byte{packetConnack, 2, 0, 0})
		case packetPingreq:
			_, err = c.Write([]byte{packetPingresp, 0})
		}
		if err != nil {
			return
		}
	}
}

// swallow reads everything and answers nothing.
func swallow(c net.Conn) { io.Copy(io.Discard, c) }

// startSource starts a server that sends so many line ends to each client and closes.
func startSource(t *testing.T, n int) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			c.Write(bytes.Repeat([]byte("\n"), n))
			c.Close()
		}
	}()
	return ln.Addr().String()
}

var deadAddresses atomic.Uint32

// deadAddress returns an address on which nothing listens. Each has another IP address, because some tests need different hosts.
func deadAddress(t testing.TB) string {
	t.Helper()
	n := deadAddresses.Add(1)
	return testport.ReserveAt(t, fmt.Sprintf("127.0.%d.%d", 9+n/250, 1+n%250)).String()
}

// freePort reserves a port on all addresses.
func freePort(t testing.TB) int {
	t.Helper()
	return int(testport.ReserveAt(t, "::").Port())
}

func listen(t testing.TB, network, address string) net.Listener {
	t.Helper()
	var plain net.ListenConfig
	plain.SetMultipathTCP(false) // the default of systemd
	l, err := plain.Listen(t.Context(), network, address)
	must.Succeed(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

// An edge probes its endpoints whenever it has doubts, for example because the host is busy. A test cannot foresee that. So the stand-ins tell
// probes from clients here, and keep them out of what tests count and examine.

// probeNames begin the client ids and user agents of the edge's own connections.
var probeNames = []string{"mqedge-probe", "mqedge-sessions-"}

// probeOpenings are all that a probe sends if it has no name: nothing, PINGREQ, or the mere beginning of MQTT, HTTP or TLS.
var probeOpenings = []string{"", "\xc0\x00", "\x10\n", "GET / HTTP/1.1\r\n", "\x16\x03\x01\x00\n"}

// namesProbe reports whether a client id, a user agent or the bytes that contain one belong to a probe.
func namesProbe(text string) bool {
	return slices.ContainsFunc(probeNames, func(name string) bool { return strings.Contains(text, name) })
}

// isProbe waits for the first bytes of a connection, and leaves them unread. It takes a probe inside TLS for a client, unless that has a PROXY header.
func isProbe(c net.Conn) bool {
	first := peek(c)
	if header, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(first))); err == nil {
		return header.Command.IsLocal() || header.SourceAddr.String() == c.RemoteAddr().String()
	}
	return slices.Contains(probeOpenings, string(first)) || namesProbe(string(first))
}

// peek returns nothing if the connection ends before its first byte.
func peek(c net.Conn) []byte {
	raw, err := c.(syscall.Conn).SyscallConn()
	if err != nil {
		return nil
	}
	buffer, n := make([]byte, 1024), 0
	raw.Read(func(fd uintptr) bool {
		n, _, err = syscall.Recvfrom(int(fd), buffer, syscall.MSG_PEEK)
		return err != syscall.EAGAIN && err != syscall.EINTR
	})
	return buffer[:max(n, 0)]
}

// answerProbe serves a probe as a healthy broker or web server would.
func answerProbe(c net.Conn) {
	r := bufio.NewReader(c)
	proxyproto.Read(r) // It reads nothing if there is no header.
	if first, err := r.Peek(1); err != nil || first[0] != 'G' {
		acknowledgeFrom(r, c)
		return
	}
	if _, err := http.ReadRequest(r); err == nil {
		io.WriteString(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
	}
}
