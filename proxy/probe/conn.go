package probe

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/proxyheader"
)

const (
	maxProbe      = 10 * time.Second       // if the context has no deadline
	closeTimeout  = 250 * time.Millisecond // for the endpoint to close its side
	maxAfterClose = 4 << 10                // bytes read in that time
)

// past is a deadline that ends all pending operations.
var past = time.Unix(1, 0)

// conn is a connection whose operations end when the context of the probe does.
type conn struct {
	*dial.Conn
	dialer  dial.Dialer
	ctx     context.Context
	release func() bool
}

// withDeadline gives ctx a deadline if it has none.
func withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, maxProbe)
}

// connect makes the TCP connection. It requires a context with a deadline.
func connect(ctx context.Context, d dial.Dialer, addr string) (*conn, error) {
	c, err := d.Connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	tcp := c.Conn
	return &conn{Conn: c, dialer: d, ctx: ctx, release: context.AfterFunc(ctx, func() { tcp.SetDeadline(past) })}, nil
}

// start sends the PROXY header and performs the TLS handshake, as far as the dialler has them.
func (c *conn) start() error {
	err := c.dialer.Start(c.Conn, c.proxyHeader())
	if handshake, ok := errors.AsType[*dial.HandshakeError](err); ok {
		return missing("TLS handshake", handshake.Err)
	}
	if err != nil {
		return endsAtOnce(err)
	}
	return nil
}

// staysOpen returns an error if the endpoint closes the connection within this time, unless it has sent something before.
func (c *conn) staysOpen(within time.Duration) error {
	if !c.allow(within) {
		return c.ctx.Err()
	}
	if _, err := c.Read(make([]byte, 1)); err != nil && !os.IsTimeout(err) {
		return err
	}
	return c.ctx.Err()
}

// hangUp closes the connection without a reset: it waits until the endpoint has closed its side too, or has had time to do so.
func (c *conn) hangUp() {
	defer c.release()
	defer c.Close()
	if !c.allow(closeTimeout) {
		return
	}
	c.CloseWrite()
	io.CopyN(io.Discard, c, maxAfterClose)
}

// allow sets the deadline of the following operations, at most to the end of the probe. It returns false if the probe has ended.
func (c *conn) allow(d time.Duration) bool {
	deadline, _ := c.ctx.Deadline()
	if t := time.Now().Add(d); t.Before(deadline) {
		deadline = t
	}
	c.SetDeadline(deadline)
	if c.ctx.Err() != nil { // checked last: the probe may have ended just before its deadline was replaced
		c.SetDeadline(past)
		return false
	}
	return true
}

// unknownV1 is the header of version 1 that tells the endpoint to use the connection's own addresses. It has the maximum length
// (section 2.1 of the specification), because an MQTT listener that expects no header parses it as a packet of 84 bytes, and closes only
// after these. A header with the addresses would be too short for that.
const unknownV1 = "PROXY UNKNOWN ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff 65535 65535\r\n"

// proxyHeader returns the PROXY header, which is empty for version 0. In version 2 it is that of a client, with the addresses of this
// connection. The command LOCAL is meant for health checks, but the default listener of EMQX 6.3.0 closes the connection for it.
func (c *conn) proxyHeader() []byte {
	version := c.dialer.Proxy
	switch version {
	case 0:
		return nil
	case 1:
		return []byte(unknownV1)
	}
	h := proxyheader.Header{Source: c.LocalAddr().(*net.TCPAddr).AddrPort(), Destination: c.RemoteAddr().(*net.TCPAddr).AddrPort()}
	return h.Append(nil, version)
}
