package e2e

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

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

var deadAddresses atomic.Uint32

// deadAddress returns an address on which nothing listens. Each has another IP address, because some tests need different hosts.
func deadAddress(t testing.TB) string {
	t.Helper()
	n := deadAddresses.Add(1)
	return testport.ReserveAt(t, fmt.Sprintf("127.0.%d.%d", 9+n/250, 1+n%250)).String()
}
