package relay

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// patience is how long something may take that normally takes a moment. Hosts are busy when they run tests.
const patience = time.Minute

// sized returns the size of a soak or a simulation.
func sized(sample, full int) int {
	if testneed.Long() {
		return full
	}
	return sample
}

// rig is a relay between two peers that the test plays: client and server are
// the outer ends of the pair.
type rig struct {
	relay          *Relay
	pair           Pair
	client, server net.Conn
	result         chan Result
	dones          atomic.Int32
}

// newRig puts a pair under o between two loopback connections.
func newRig(t *testing.T, v variant, o Options) *rig {
	t.Helper()
	return newRigIn(t, v.newRelay(t), v, o)
}

// newRigIn is newRig for a relay that does not run yet.
func newRigIn(t *testing.T, r *Relay, v variant, o Options) *rig {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	go func() { r.Run(ctx); close(stopped) }()

	clientOuter, clientInner := tcpPair(t)
	serverOuter, serverInner := tcpPair(t)
	if v.narrow {
		narrow(t, clientOuter, clientInner, serverOuter, serverInner)
	}
	c, err := NewConn(clientInner, nil)
	must.Succeed(t, err)
	u, err := NewConn(serverInner, nil)
	must.Succeed(t, err)

	g := &rig{relay: r, server: serverOuter, client: clientOuter, result: make(chan Result, 2)}
	var near net.Conn = c
	if v.tls != 0 {
		tc := v.peer(t, clientOuter, nil)
		shaken := make(chan error, 1)
		go func() { shaken <- tc.Handshake() }()
		near = v.handshake(t, r, c)
		must.Succeed(t, <-shaken)
		g.client = tc
	}
	g.pair, err = r.Add(near, u, o, func(res Result) {
		g.dones.Add(1)
		g.result <- res
	})
	must.Succeed(t, err)
	t.Cleanup(func() {
		g.client.Close()
		g.server.Close()
		g.pair.Close("test_over")
		cancel()
		<-stopped
		if n := g.dones.Load(); n != 1 {
			t.Errorf("done was called %d times", n)
		}
	})
	return g
}

func (g *rig) wait(t *testing.T) Result {
	t.Helper()
	select {
	case res := <-g.result:
		return res
	case <-time.After(patience):
		t.Fatal("the pair did not end")
		return Result{}
	}
}

// running runs r; the function it returns ends and awaits it.
func running(t testing.TB, r *Relay) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	go func() { r.Run(ctx); close(stopped) }()
	return func() {
		cancel()
		select {
		case <-stopped:
		case <-time.After(patience):
			t.Error("the relay did not end")
		}
	}
}

func dialled(t *testing.T, addr string) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	must.Succeed(t, err)
	c.SetDeadline(time.Now().Add(patience))
	t.Cleanup(func() { c.Close() })
	return c.(*net.TCPConn)
}

func tcpPair(t testing.TB) (dialled, accepted *net.TCPConn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer ln.Close()
	d, err := net.Dial("tcp", ln.Addr().String())
	must.Succeed(t, err)
	a, err := ln.Accept()
	must.Succeed(t, err)
	return d.(*net.TCPConn), a.(*net.TCPConn)
}

// narrow gives sockets small buffers. Otherwise Linux lets them grow to megabytes.
func narrow(t testing.TB, conns ...*net.TCPConn) {
	t.Helper()
	for _, c := range conns {
		must.Succeed(t, c.SetReadBuffer(64<<10))
		must.Succeed(t, c.SetWriteBuffer(64<<10))
	}
}

// newRelay returns a relay whose grace times never run out, however slow the host is.
func newRelay(t testing.TB, loops int) *Relay {
	t.Helper()
	r, err := New(RelayOptions{Loops: loops})
	must.Succeed(t, err)
	r.grace = graceTimes{toClosePair: time.Hour, backlog: time.Hour, afterError: time.Hour, toCloseStream: time.Hour}
	return r
}

// newImpatientRelay returns a relay with the real grace times, for tests in which one of them must run out.
func newImpatientRelay(t testing.TB, loops int) *Relay {
	t.Helper()
	return must.Value(New(RelayOptions{Loops: loops}))(t)
}

type closeWriter interface{ CloseWrite() error }

// variant is one way to carry a pair.
type variant struct {
	name  string
	tls   uint16 // of the client; 0 is plain TCP
	loops int
	std   bool // crypto/tls keeps the records
	dials bool // the relay is the TLS client

	// narrow gives sockets small buffers, which a flood soon fills. Do not jam both directions at once then: Linux drops a window
	// update whose sequence number is beyond a window that has shrunk.
	narrow bool

	realGrace bool // The relay has the real grace times.
}

// impatient returns v with the real grace times.
func (v variant) impatient() variant {
	v.realGrace = true
	return v
}

func (v variant) newRelay(t testing.TB) *Relay {
	t.Helper()
	if v.realGrace {
		return newImpatientRelay(t, v.loops)
	}
	return newRelay(t, v.loops)
}

// narrowed returns v with small socket buffers.
func (v variant) narrowed() variant {
	v.narrow = true
	return v
}

// bulk returns the size of a simulation's largest packets. A sample needs the full size only where they are spliced.
func (v variant) bulk(full int) int {
	if v.loops > 0 && v.tls == 0 {
		return full
	}
	return sized(full/8, full)
}

// peer is the other end of a TLS connection.
func (v variant) peer(t testing.TB, c net.Conn, log io.Writer) *tls.Conn {
	t.Helper()
	if v.dials {
		return tls.Server(c, &tls.Config{Certificates: []tls.Certificate{testcert.Untrusted(t)}, MaxVersion: v.tls})
	}
	return tls.Client(c, &tls.Config{InsecureSkipVerify: true, MaxVersion: v.tls, KeyLogWriter: log})
}

// handshake makes the relay's side of a handshake over c. There are no tickets,
// which a client that plays with its keys would not understand.
func (v variant) handshake(t *testing.T, r *Relay, c *Conn) net.Conn {
	t.Helper()
	if v.std {
		c.UseStdRecords()
	}
	if v.dials {
		secure, err := r.ClientHandshake(c, &tls.Config{InsecureSkipVerify: true, ServerName: "edge.example", ClientSessionCache: tls.NewLRUClientSessionCache(1)})
		must.Succeed(t, err)
		return secure
	}
	config := &tls.Config{Certificates: []tls.Certificate{testcert.Untrusted(t)}, SessionTicketsDisabled: true}
	secure, _, err := r.Handshake(c, config, nil)
	must.Succeed(t, err)
	if _, ours := secure.(*TLS); ours != (v.loops > 0 && !v.std) {
		t.Errorf("%s: the connection is a %T", v.name, secure)
	}
	return secure
}

// isUnavailable reports whether the variant needs event loops on a system that has none.
func (v variant) isUnavailable() bool { return v.loops > 0 && runtime.GOOS != "linux" }

// variants are every implementation that this system has, with every transport.
var variants = slices.DeleteFunc([]variant{
	{name: "goroutines, plain"},
	{name: "goroutines, TLS 1.2", tls: tls.VersionTLS12},
	{name: "goroutines, TLS 1.3", tls: tls.VersionTLS13},
	{name: "loops, plain", loops: testneed.Loops(2)},
	{name: "loops, TLS 1.2", loops: testneed.Loops(2), tls: tls.VersionTLS12},
	{name: "loops, TLS 1.3", loops: testneed.Loops(2), tls: tls.VersionTLS13},
	{name: "loops, TLS 1.2 to an endpoint", loops: testneed.Loops(2), tls: tls.VersionTLS12, dials: true},
	{name: "loops, TLS 1.3 to an endpoint", loops: testneed.Loops(2), tls: tls.VersionTLS13, dials: true},
	{name: "loops, TLS 1.2 in crypto/tls", loops: testneed.Loops(2), tls: tls.VersionTLS12, std: true},
	{name: "loops, TLS 1.3 in crypto/tls", loops: testneed.Loops(2), tls: tls.VersionTLS13, std: true},
	{name: "loops, TLS 1.3 to an endpoint in crypto/tls", loops: testneed.Loops(2), tls: tls.VersionTLS13, dials: true, std: true},
}, variant.isUnavailable)
