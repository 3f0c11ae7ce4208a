package broker

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"
)

// connectTimeout is the time from the PROXY header to a complete CONNECT; it is EMQX's mqtt.idle_timeout.
const connectTimeout = 15 * time.Second

// conn is an accepted connection. The goroutine that serves it reads its header, not the accept loop.
type conn struct {
	net.Conn
	r      *bufio.Reader
	killed *atomic.Bool // of the broker; once set, nothing more is sent
	header header
	client Client // set when CONNECT was accepted; guarded by listener.mu
}

func newConn(c net.Conn, killed *atomic.Bool) *conn {
	return &conn{Conn: c, r: bufio.NewReader(c), killed: killed}
}

// readProxyHeader reads the PROXY header. Without one the connection is kept until the timeout or a line feed, as by
// most listeners of EMQX.
func (c *conn) readProxyHeader(o *Options) error {
	timeout := o.ProxyTimeout
	if err := c.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	h, err := readHeader(c.r)
	switch {
	case o.SocketBackend && h.version == 2 && !h.source.IsValid():
		return errLocal
	case !o.SocketBackend && errors.Is(err, errNoHeader):
		c.skipLine()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w (waited %s)", errNoHeader, timeout)
	}
	if err != nil {
		return err
	}
	c.header = h
	return nil
}

func (c *conn) skipLine() {
	for {
		if b, err := c.r.ReadByte(); err != nil || b == '\n' {
			return
		}
	}
}

func (c *conn) Read(b []byte) (int, error) { return c.r.Read(b) }

// Write fails once the broker is being killed, because a dead process sends no will, DISCONNECT or close_notify.
func (c *conn) Write(b []byte) (int, error) {
	if c.killed.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// RemoteAddr returns the client's address according to the PROXY header.
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.clientAddr()) }

func (c *conn) clientAddr() netip.AddrPort {
	if c.header.source.IsValid() {
		return c.header.source
	}
	return addrPort(c.Conn.RemoteAddr())
}

// identity returns what is known of the client before its CONNECT.
func (c *conn) identity() Client {
	return Client{
		Addr:             c.clientAddr(),
		ProxyVersion:     c.header.version,
		ProxySource:      c.header.source,
		ProxyDestination: c.header.destination,
		TLVs:             c.header.tlvs,
	}
}
