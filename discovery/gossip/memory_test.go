package gossip

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// memory is a network in memory. Packets take no time and are lost only when a receiver has thousands waiting.
type memory struct {
	mu    sync.Mutex
	hosts map[string]*memoryHost
	ports uint16  // The last port that was chosen for a node.
	outer *memory // It has the addresses that this network lacks. It may be nil.
}

// inMemory runs a test with the clock of synctest, so that memberlist's timers cost no time and a busy host makes no member look dead.
func inMemory(t *testing.T, test func(*testing.T, *memory)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // The last of memberlist's timers must end before the clock stops.
		test(t, &memory{hosts: make(map[string]*memoryHost)})
	})
}

// start runs a node in this network.
func (m *memory) start(t *testing.T, o Options) *running {
	t.Helper()
	o.open = m.open
	return start(t, o)
}

type memoryHost struct {
	network *memory
	addr    net.Addr
	packets chan memoryPacket
	streams chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

type memoryPacket struct {
	b    []byte
	from net.Addr
}

func (m *memory) open(bind netip.AddrPort) (sockets, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if bind.Port() == 0 {
		m.ports++
		bind = netip.AddrPortFrom(bind.Addr(), m.ports)
	}
	h := &memoryHost{
		network: m,
		addr:    net.UDPAddrFromAddrPort(bind),
		packets: make(chan memoryPacket, 1024),
		streams: make(chan net.Conn, 1024),
		closed:  make(chan struct{}),
	}
	m.hosts[bind.String()] = h
	return sockets{memoryListener{h}, memoryPackets{h}, h.dial}, nil
}

func (m *memory) host(addr string) *memoryHost {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hosts[addr] == nil && m.outer != nil {
		return m.outer.host(addr)
	}
	return m.hosts[addr]
}

// attach makes a host reachable at a further address.
func (m *memory) attach(addr netip.AddrPort, h *memoryHost) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hosts[addr.String()] = h
}

func (h *memoryHost) Close() error {
	h.once.Do(func() {
		close(h.closed)
		h.network.mu.Lock()
		delete(h.network.hosts, h.addr.String())
		h.network.mu.Unlock()
	})
	return nil
}

func (h *memoryHost) dial(ctx context.Context, addr string) (net.Conn, error) {
	to := h.network.host(addr)
	if to == nil {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	select {
	case to.streams <- memoryConn{far, h.addr}:
		return memoryConn{near, to.addr}, nil
	case <-to.closed:
		return nil, errors.New("connection refused")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type memoryConn struct {
	net.Conn
	peer net.Addr
}

func (c memoryConn) RemoteAddr() net.Addr { return c.peer }

type memoryListener struct{ *memoryHost }

func (l memoryListener) Addr() net.Addr { return l.addr }
func (l memoryListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.streams:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

type memoryPackets struct{ *memoryHost }

func (p memoryPackets) LocalAddr() net.Addr              { return p.addr }
func (p memoryPackets) SetDeadline(time.Time) error      { return nil }
func (p memoryPackets) SetReadDeadline(time.Time) error  { return nil }
func (p memoryPackets) SetWriteDeadline(time.Time) error { return nil }

func (p memoryPackets) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case packet := <-p.packets:
		return copy(b, packet.b), packet.from, nil
	case <-p.closed:
		return 0, nil, net.ErrClosed
	}
}

func (p memoryPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	if h := p.network.host(to.String()); h != nil {
		select {
		case h.packets <- memoryPacket{append([]byte(nil), b...), p.addr}:
		default:
		}
	}
	return len(b), nil
}
