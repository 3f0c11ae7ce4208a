package relay

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// errNoData is returned by a read of a relayed Conn when Conn.unread is used up. It is Temporary, so crypto/tls can continue after it, even
// within a record.
var errNoData net.Error = noDataError{}

type noDataError struct{}

func (noDataError) Error() string   { return "relay: no data yet" }
func (noDataError) Timeout() bool   { return true }
func (noDataError) Temporary() bool { return true }

// Conn is a TCP connection that a [Relay] can carry, alone or under TLS. It is an ordinary blocking [net.Conn] during its setup,
// the work that [Relay.Go] starts. After [Relay.Add], only the relay may use it.
//
// Its socket belongs either to one of the relay's event loops or to Go's netpoller, and can move between the two; see [Conn.inLoop].
type Conn struct {
	unread      []byte // received but not yet consumed
	writes      writeState
	interceptor *tlsInterceptor // watches and fragments the TLS handshake; may stay until [record.State] replaces crypto/tls

	socket           socket         // used in an event loop
	ticket           *delayedTicket // a TLS session ticket; see DelayTicket
	maxRecordPayload uint16         // see LimitRecords
	keepStdTLS       bool           // see UseStdRecords
	readsSinceWait   uint8          // reads since the last wait in the netpoller

	// Used in Go's netpoller:
	tcp       *net.TCPConn
	raw       syscall.RawConn
	ctx       context.Context // cancelled by Abort; that also closes the connections from c.Dial
	cancel    context.CancelFunc
	woken     chan struct{} // from [Conn.Wake] to [Conn.Park]; capacity 1
	waitTimes *Waits        // how long the setup has been blocked; may be nil
	outgoing  bool          // it comes from Conn.Dial

	resetting sync.Mutex // held during a Reset of tcp

	noResetOnAbort atomic.Bool   // Commit was called, so aborting the client closes this dialled connection without RST
	received       atomic.Uint32 // bytes read during the setup

	independent bool // Independent has made it an ordinary net.Conn, for example for net/http
	admission   budget.Admission

	// From Add on:
	relayed    bool      // reads no longer touch the socket; the relay puts what it receives into unread
	readErr    error     // if set, reads return it instead of errNoData
	receiver   *receiver // only if the relay has no event loops
	loopOutput *[]byte   // if set, writes are appended here, and the loop sends them
}

// inLoop reports whether the socket belongs to an event loop, and not to Go's netpoller.
func (c *Conn) inLoop() bool { return c.tcp == nil }

// NewConn wraps tcp. The bytes of unread, if any, were received already and are read first. The Conn owns the slice.
func NewConn(tcp *net.TCPConn, unread []byte) (*Conn, error) {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil, err
	}
	c := &Conn{tcp: tcp, raw: raw, unread: unread, woken: make(chan struct{}, 1)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

// Abort makes all current and later operations fail, both on c and on the connections that c.Dial has opened. Any goroutine may call it,
// but not after c was given to [Relay.Add].
func (c *Conn) Abort() {
	if c.inLoop() {
		c.socket.loop.post(message{conn: c, abortSetup: true})
		return
	}
	c.cancel()
	c.tcp.Close()
}

// Unread makes b the next bytes to be read, even before those of an earlier Unread. The Conn owns the slice.
func (c *Conn) Unread(b []byte) {
	if len(c.unread) > 0 {
		b = append(b, c.unread...)
	}
	c.unread = b
}

// ExpectMore sends any delayed TCP ACK now, because a peer with Nagle's algorithm may wait for it before sending more. Read sends the ACK
// itself, so only a setup that leaves the next read to the relay needs ExpectMore. It does nothing outside an event loop, or if c has
// unread bytes.
func (c *Conn) ExpectMore() {
	if c.inLoop() && len(c.unread) == 0 {
		c.socket.acknowledge()
	}
}

// StopCharging exempts what the setup reads from now on from the memory budget. It is for a setup that passes the bytes on instead of
// keeping them. A read that the budget refuses loses its bytes, so such a setup must call StopCharging.
func (c *Conn) StopCharging() {
	if c.inLoop() {
		c.socket.stopCharging()
	}
}

// PeerClosed reports whether the peer has closed or reset the connection, even if there are unread bytes before the
// end. It is always false on systems that cannot tell without reading.
func (c *Conn) PeerClosed() bool {
	if c.inLoop() {
		return peerClosed(c.socket.fd)
	}
	gone := false
	err := c.raw.Control(func(fd uintptr) { gone = peerClosed(int(fd)) })
	return gone || err != nil
}

// SetOptions calls [TCP.Apply] for the socket.
func (c *Conn) SetOptions(t TCP) {
	if c.inLoop() {
		t.Apply(c.socket.fd)
		return
	}
	c.raw.Control(func(fd uintptr) { t.Apply(int(fd)) }) // It fails only if the connection is closed.
}

// Received returns how many bytes the setup has read from the socket. It may be called from anywhere.
func (c *Conn) Received() int { return int(c.received.Load()) }

func (c *Conn) noteReceived(n int) {
	if n > 0 {
		c.received.Add(uint32(n))
	}
}

// Peer is the remote address.
func (c *Conn) Peer() netip.AddrPort {
	if c.inLoop() || c.socket.peer.IsValid() { // for a connection that has left its loop, getpeername fails after a reset
		return c.socket.peer
	}
	return c.tcp.RemoteAddr().(*net.TCPAddr).AddrPort()
}

// Local is the local address.
func (c *Conn) Local() netip.AddrPort {
	if c.inLoop() {
		return c.socket.local()
	}
	return c.tcp.LocalAddr().(*net.TCPAddr).AddrPort()
}

func (c *Conn) Read(p []byte) (int, error) {
	if c.interceptor != nil && (!c.relayed || len(c.unread) > 0) {
		return c.readRecord(p) // one TLS record at a time, so that crypto/tls cannot read ahead
	}
	if len(c.unread) > 0 {
		n := copy(p, c.unread)
		c.unread = c.unread[n:]
		return n, nil
	}
	c.unread = nil
	switch {
	case !c.relayed:
		return c.receive(p)
	case c.readErr != nil:
		return 0, c.readErr
	}
	return 0, errNoData
}

// readChunk waits for the next bytes from the socket, which are valid until c is used again. In a loop it needs no buffer of its own.
func (c *Conn) readChunk() (b []byte, err error) {
	defer func() { c.noteReceived(len(b)) }()
	if c.inLoop() {
		return c.socket.readChunk()
	}
	defer c.addWaitSince(time.Now())
	buf := make([]byte, 4<<10)
	n, err := c.tcp.Read(buf)
	return buf[:n], err
}

func (c *Conn) receive(p []byte) (n int, err error) {
	defer func() { c.noteReceived(n) }()
	if c.inLoop() {
		return c.socket.read(p)
	}
	defer c.addWaitSince(time.Now())
	return c.readPolled(p)
}

func (c *Conn) Close() error {
	if c.inLoop() {
		return c.socket.close()
	}
	return c.tcp.Close()
}

func (c *Conn) CloseWrite() error {
	if c.inLoop() {
		return c.socket.closeWrite()
	}
	return c.tcp.CloseWrite()
}

func (c *Conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.Local()) }
func (c *Conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.Peer()) }

// SetDeadline sets both deadlines. In an event loop, their resolution is 100 ms. After the deadline, Read still returns what has arrived.
func (c *Conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

func (c *Conn) SetReadDeadline(t time.Time) error {
	if c.inLoop() {
		c.socket.readDeadline = c.socket.deadlineTick(t)
		return nil
	}
	if soon := time.Now().Add(time.Millisecond); !t.IsZero() && t.Before(soon) && !c.independent {
		t = soon // An expired deadline would fail the read even if bytes have arrived. Only users of Independent expect that.
	}
	return c.tcp.SetReadDeadline(t)
}

func (c *Conn) SetWriteDeadline(t time.Time) error {
	switch {
	case c.loopOutput != nil:
		return nil // crypto/tls sets one for its close_notify; loopOutput never blocks
	case c.inLoop():
		c.socket.writeDeadline = c.socket.deadlineTick(t)
		return nil
	}
	return c.tcp.SetWriteDeadline(t)
}

// connLayers is one connection of a pair or a stream, split into its layers. With TLS, either stdTLS or ownTLS is set.
type connLayers struct {
	conn   *Conn
	stdTLS *StdTLS // if crypto/tls handles the records
	ownTLS *TLS    // if [record.State] has replaced crypto/tls; only with event loops
}

func unwrapConn(c net.Conn) (connLayers, bool) {
	switch c := c.(type) {
	case *Conn:
		return connLayers{conn: c}, true
	case *TLS:
		return connLayers{conn: c.Conn, ownTLS: c}, true
	case *tls.Conn:
		return unwrapConn(&StdTLS{Conn: c, limit: record.MaxPayload})
	case *StdTLS:
		if inner, ok := c.NetConn().(*Conn); ok {
			return connLayers{conn: inner, stdTLS: c}, true
		}
	}
	return connLayers{}, false
}

// transportOf returns the TCP connection under c, which may also be a result of [Independent].
func transportOf(c net.Conn) (*Conn, bool) {
	if t, ok := c.(*independentTLS); ok {
		return t.Conn, true
	}
	layers, ok := unwrapConn(c)
	return layers.conn, ok
}
