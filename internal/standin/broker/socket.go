package broker

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"time"
)

// transport is what carries MQTT on a port.
type transport int

const (
	overTCP transport = iota
	overWebSocket
)

// socket is an accepted TCP connection, below TLS and WebSocket. Its own goroutine reads its PROXY header, so the accept loop never waits.
type socket struct {
	net.Conn
	r         *bufio.Reader
	node      *Node
	transport transport
	header    header
}

func newSocket(c net.Conn, n *Node, t transport) *socket {
	return &socket{Conn: c, r: bufio.NewReader(c), node: n, transport: t}
}

func (s *socket) Read(b []byte) (int, error) { return s.r.Read(b) }

// Write fails once the node is being killed, because a dead process sends no will, DISCONNECT or close_notify.
func (s *socket) Write(b []byte) (int, error) {
	if s.node.killed() {
		return 0, net.ErrClosed
	}
	return s.Conn.Write(b)
}

// RemoteAddr returns the client's address according to the PROXY header.
func (s *socket) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(s.clientAddr()) }

// open handles the PROXY header, TLS and the WebSocket upgrade, if the port has them, and returns the stream of MQTT packets.
func (s *socket) open() (io.ReadWriteCloser, error) {
	opts := &s.node.opts
	if opts.ProxyProtocol {
		if err := s.readProxyHeader(opts); err != nil {
			return nil, err
		}
	}
	var c net.Conn = s
	if opts.TLS != nil {
		c = tls.Server(s, opts.TLS) // The first read performs the handshake.
	}
	if s.transport == overWebSocket {
		return upgrade(c)
	}
	return c, nil
}

// readProxyHeader reads the PROXY header. If it is missing, the error comes only at the timeout or after a line feed, as with most of
// EMQX's listeners. [Options.SocketBackend] imitates EMQX 6.3.0's default listener, which closes at once, and also refuses LOCAL.
func (s *socket) readProxyHeader(o *Options) error {
	if err := s.SetReadDeadline(time.Now().Add(o.ProxyTimeout)); err != nil {
		return err
	}
	h, err := readHeader(s.r)
	hasLocalCommand := h.version == 2 && !h.source.IsValid()
	switch {
	case o.SocketBackend && hasLocalCommand:
		return errLocalCommand
	case !o.SocketBackend && errors.Is(err, errNoHeader):
		s.skipLine()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w (waited %s)", errNoHeader, o.ProxyTimeout)
	}
	if err != nil {
		return err
	}
	s.header = h
	return nil
}

func (s *socket) skipLine() {
	for {
		if b, err := s.r.ReadByte(); err != nil || b == '\n' {
			return
		}
	}
}

func (s *socket) clientAddr() netip.AddrPort {
	if s.header.source.IsValid() {
		return s.header.source
	}
	return addrPort(s.Conn.RemoteAddr())
}

// identity returns what is known of the client before its CONNECT.
func (s *socket) identity() Client {
	return Client{
		Addr:             s.clientAddr(),
		ProxyVersion:     s.header.version,
		ProxySource:      s.header.source,
		ProxyDestination: s.header.destination,
		TLVs:             s.header.tlvs,
	}
}
