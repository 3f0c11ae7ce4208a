package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	maxStreams    = 256 // concurrent streams from others
	dialTimeout   = 5 * time.Second
	maxPacket     = 64 << 10
	receiveBuffer = 2 << 20 // A large UDP buffer avoids losing packets at busy moments.
)

// sockets are the network connections of a node.
type sockets struct {
	streams net.Listener
	packets net.PacketConn
	dial    func(ctx context.Context, addr string) (net.Conn, error)
}

// openSockets binds TCP and UDP to the same port.
func openSockets(bind netip.AddrPort) (sockets, error) {
	for attempt := 1; ; attempt++ {
		streams, err := net.Listen("tcp", bind.String())
		if err != nil {
			return sockets{}, err
		}
		port := streams.Addr().(*net.TCPAddr).Port
		packets, err := net.ListenPacket("udp", netip.AddrPortFrom(bind.Addr(), uint16(port)).String())
		if err == nil {
			_ = packets.(*net.UDPConn).SetReadBuffer(receiveBuffer) // a smaller buffer works too
			return sockets{streams, packets, dialTCP}, nil
		}
		streams.Close()
		if bind.Port() != 0 || attempt == 10 { // a port that is free for TCP may be taken for UDP
			return sockets{}, err
		}
	}
}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
}

func (s sockets) close() {
	if s.streams == nil {
		return // With [Options].Observe, no sockets were opened.
	}
	s.streams.Close()
	s.packets.Close()
}

// transport sends and receives memberlist's bytes, and counts them. It differs from memberlist's own NetTransport: it drops data from
// addresses outside the allow list before parsing it, limits the streams, does not allocate 64 KiB for each packet, and leaves nothing open
// when it ends.
type transport struct {
	sockets
	advertise netip.AddrPort
	allow     allowList
	refusals  *refusals
	contacts  *contacts

	packetCh chan *memberlist.Packet
	streamCh chan net.Conn
	ctx      context.Context // ends with Shutdown
	end      context.CancelFunc
	wg       sync.WaitGroup

	in, out atomic.Uint64 // bytes

	mu       sync.Mutex
	accepted map[*stream]bool
}

var _ memberlist.NodeAwareTransport = (*transport)(nil)

func newTransport(s sockets, advertise netip.AddrPort, allow allowList, r *refusals, c *contacts) *transport {
	t := &transport{
		sockets:   s,
		advertise: advertise,
		allow:     allow,
		refusals:  r,
		contacts:  c,
		packetCh:  make(chan *memberlist.Packet),
		streamCh:  make(chan net.Conn),
		accepted:  make(map[*stream]bool),
	}
	t.ctx, t.end = context.WithCancel(context.Background())
	return t
}

// start begins to receive. Shutdown ends it.
func (t *transport) start() {
	t.wg.Go(t.receive)
	t.wg.Go(t.accept)
}

func (t *transport) receive() {
	buffer := make([]byte, maxPacket)
	for {
		n, from, err := t.packets.ReadFrom(buffer)
		now := time.Now()
		if errors.Is(err, net.ErrClosed) || t.ctx.Err() != nil {
			return
		}
		if err != nil {
			t.pause()
			continue
		}
		if n == 0 || !t.admits(from) {
			continue
		}
		t.in.Add(uint64(n))
		packet := &memberlist.Packet{Buf: append([]byte(nil), buffer[:n]...), From: from, Timestamp: now}
		select {
		case t.packetCh <- packet:
		case <-t.ctx.Done():
			return
		}
	}
}

func (t *transport) accept() {
	for {
		conn, err := t.streams.Accept()
		if errors.Is(err, net.ErrClosed) || t.ctx.Err() != nil {
			if err == nil {
				conn.Close()
			}
			return
		}
		if err != nil { // such as a lack of file descriptors
			t.pause()
			continue
		}
		s := t.track(conn)
		if s == nil {
			conn.Close()
			continue
		}
		select {
		case t.streamCh <- s:
		case <-t.ctx.Done():
			s.Close()
			return
		}
	}
}

func (t *transport) pause() { beat.Sleep(t.ctx, 100*time.Millisecond) }

// track returns nil if the stream is refused.
func (t *transport) track(conn net.Conn) *stream {
	if !t.admits(conn.RemoteAddr()) {
		return nil
	}
	s := &stream{Conn: conn, transport: t}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.accepted) >= maxStreams {
		t.refusals.add(refusedTooMany, "a TCP connection from "+conn.RemoteAddr().String())
		return nil
	}
	t.accepted[s] = true
	return s
}

// admits reports whether data from an address may be read, and records the contact if so.
func (t *transport) admits(from net.Addr) bool {
	addr, err := netip.ParseAddrPort(from.String())
	if err != nil || !t.allow.contains(addr.Addr().Unmap()) {
		t.refusals.add(refusedAddress, "gossip from "+from.String())
		return false
	}
	t.contacts.received(addr.Addr().Unmap())
	t.noteHost(addr.Addr().Unmap())
	return true
}

// noteHost records whether a peer may be on another host.
func (t *transport) noteHost(peer netip.Addr) {
	if !peer.IsLoopback() && peer != t.advertise.Addr() {
		t.contacts.otherHosts.Store(true)
	}
}

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.advertise.Addr().AsSlice(), int(t.advertise.Port()), nil
}

func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return time.Time{}, err
	}
	if !t.allow.contains(to.Addr().Unmap()) {
		return time.Time{}, fmt.Errorf("%s is not in gossip.allow", to)
	}
	n, err := t.packets.WriteTo(b, net.UDPAddrFromAddrPort(to))
	t.out.Add(uint64(n))
	return time.Now(), err
}

func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	if !t.allow.contains(to.Addr().Unmap()) {
		return nil, fmt.Errorf("%s is not in gossip.allow", to)
	}
	ctx, cancel := context.WithTimeout(t.ctx, min(timeout, dialTimeout))
	defer cancel()
	conn, err := t.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	t.contacts.connected(to.Addr().Unmap())
	t.noteHost(to.Addr().Unmap())
	_ = conn.SetDeadline(time.Now().Add(timeout)) // memberlist sets none for the messages of SendReliable.
	s := &stream{Conn: conn, transport: t}
	s.stop = context.AfterFunc(t.ctx, func() { conn.Close() })
	return s, nil
}

func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packetCh }

func (t *transport) StreamCh() <-chan net.Conn { return t.streamCh }

// Shutdown closes the transport and all its connections. It may be called more than once.
func (t *transport) Shutdown() error {
	t.end()
	t.close()
	t.mu.Lock()
	for s := range t.accepted {
		s.Conn.Close()
	}
	t.mu.Unlock()
	t.wg.Wait()
	return nil
}

// stream is a connection whose bytes are counted.
type stream struct {
	net.Conn
	transport *transport
	stop      func() bool // set for streams that this node opened
}

func (s *stream) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.transport.in.Add(uint64(n))
	return n, err
}

func (s *stream) Write(b []byte) (int, error) {
	n, err := s.Conn.Write(b)
	s.transport.out.Add(uint64(n))
	return n, err
}

func (s *stream) Close() error {
	if s.stop != nil {
		s.stop()
	} else {
		s.transport.mu.Lock()
		delete(s.transport.accepted, s)
		s.transport.mu.Unlock()
	}
	return s.Conn.Close()
}
