package relay

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// Dial connects to an address, and blocks the calling goroutine. A client's setup, the function given to [Relay.Go], may run in an event
// loop, and must use [Conn.Dial] instead.
func Dial(ctx context.Context, to netip.AddrPort, o DialOptions) (*Conn, error) {
	var tcp net.Conn
	var err error
	if dialer := o.dialer(); o.Watch == nil {
		tcp, err = dialer.DialContext(ctx, "tcp", to.String())
	} else {
		tcp, err = dialWatched(ctx, dialer, to.String(), o.Watch) // o.Watch can give up early if the SYN gets no answer.
	}
	if err != nil {
		return nil, err
	}
	var nothingUnread []byte
	c, err := NewConn(tcp.(*net.TCPConn), nothingUnread)
	if err != nil {
		tcp.Close()
	}
	return c, err
}

// Dial connects to an address on behalf of the client c. Call it from c's setup. Aborting c cancels the dial.
func (c *Conn) Dial(to netip.AddrPort, o DialOptions) (*Conn, error) {
	if c.inLoop() && to.Addr().Zone() == "" { // finding the interface of a zone would block the loop
		return c.socket.dial(to, o)
	}
	return c.DialWith(func(ctx context.Context) (*Conn, error) { return Dial(ctx, to, o) })
}

// DialWith is like [Conn.Dial], but connects by calling dial, which may block, for example to resolve a name. dial must get its connection
// from [Dial], and return soon after its context ends.
func (c *Conn) DialWith(dial func(context.Context) (*Conn, error)) (*Conn, error) {
	if c.inLoop() {
		return c.socket.dialInGoroutine(dial)
	}
	began := time.Now()
	d, err := dial(c.ctx)
	if c.waitTimes != nil {
		c.waitTimes.Dialled += time.Since(began)
	}
	if err != nil {
		return nil, err
	}
	d.waitTimes, d.outgoing = c.waitTimes, true
	context.AfterFunc(c.ctx, func() {
		if d.noResetOnAbort.Load() {
			d.Close()
			return
		}
		d.Reset()
	})
	return d, nil
}

// Commit protects c, a connection to an endpoint from [Conn.Dial], from being reset when its client is aborted. The bytes written to c are
// then still delivered.
func (c *Conn) Commit() { c.noResetOnAbort.Store(true) }

// Reset closes the connection with RST. Unsent bytes are dropped, and the peer's socket fails at once, even if the peer has not accepted
// it yet. Outside an event loop, Reset may be called concurrently, and each call returns only when the socket is closed.
func (c *Conn) Reset() error {
	if c.inLoop() {
		return c.socket.reset()
	}
	// A second Close of a [net.TCPConn] returns at once, although the first may not have closed the descriptor yet.
	c.resetting.Lock()
	defer c.resetting.Unlock()
	c.tcp.SetLinger(0)
	return c.tcp.Close()
}
