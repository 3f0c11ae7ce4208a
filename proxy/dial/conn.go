package dial

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"syscall"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Conn is a connection to an endpoint, with the source port that it holds. Its owner ends it with Close, Reset, Fail or Commit. Further
// calls of these do no harm, unless they are concurrent or are made on another copy of the Conn.
type Conn struct {
	net.Conn // tcp, or TLS over it
	tcp      *relay.Conn
	source   ports.Use
	addr     string // host:port as the caller gave it; the host may be a name
}

// Close ends the connection so that everything written arrives.
func (c *Conn) Close() error {
	defer c.source.Release()
	return c.Conn.Close()
}

// CloseWrite half-closes the connection.
func (c *Conn) CloseWrite() error {
	return c.Conn.(interface{ CloseWrite() error }).CloseWrite()
}

// Reset abandons the connection with RST, so that the endpoint does not act later on what was sent.
func (c *Conn) Reset() error {
	defer c.source.Release()
	return c.tcp.Reset()
}

// ResetWhen resets the connection when ctx ends, unless stop is called before. The owner still has to end the connection.
func (c *Conn) ResetWhen(ctx context.Context) (stop func() bool) {
	tcp := c.tcp
	return context.AfterFunc(ctx, func() { tcp.Reset() })
}

// PeerClosed reports whether the endpoint is known to have closed the connection.
func (c *Conn) PeerClosed() bool { return c.tcp.PeerClosed() }

// Fail ends a connection after an error: with Reset after a timeout or a cancellation, and otherwise with Close.
func (c *Conn) Fail(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) || isAborted(err) {
		c.Reset()
		return
	}
	c.Close()
}

// Commit gives the connection and its source port to the caller, for relaying. The caller releases the port after closing the connection.
func (c *Conn) Commit() (net.Conn, ports.Use) {
	c.tcp.Commit()
	source := c.source
	c.source = ports.Use{}
	return c.Conn, source
}

// start sends the PROXY header, if any, and performs the TLS handshake, if d has TLS. If r is not nil, that relay does the handshake, so
// that it can carry the connection later.
func (c *Conn) start(d *Dialer, r *relay.Relay, header []byte) error {
	if len(header) > 0 {
		if _, err := c.tcp.Write(header); err != nil {
			return err
		}
	}
	if d.TLS == nil {
		return nil
	}
	host, _, err := net.SplitHostPort(c.addr)
	if err != nil {
		return err
	}
	if d.StdRecords {
		c.tcp.UseStdRecords()
	}
	var secure net.Conn
	if r != nil {
		secure, err = r.ClientHandshake(c.tcp, d.TLS(host))
	} else {
		std := tls.Client(c.tcp, d.TLS(host))
		secure, err = std, std.Handshake()
	}
	if err != nil {
		closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
		return &HandshakeError{Err: certs.Explain(err), afterHeader: closed && len(header) > 0}
	}
	c.Conn = secure
	return nil
}
