package proxy

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// maxClientHello is the maximum size of a ClientHello that is read for its server name. With post-quantum key shares it has a few KiB.
const maxClientHello = 64 << 10

// tcpHandler relays streams that mqedge does not understand.
type tcpHandler struct{ silent }

// read reads the server name of a TLS connection that is passed through, if routes compare it. A client that does not begin with
// TLS has no name.
func (tcpHandler) read(c *conn) error {
	s := c.setup
	if s.settings.Routes == nil || !s.settings.Routes.PassedThrough || s.peer.Offloaded() {
		return nil
	}
	var hello sniff.ClientHello
	complete := false
	_, err := c.peek(s.settings.HandshakeTimeout, func(b []byte) bool {
		complete = hello.Add(b)
		return complete || len(b) >= maxClientHello
	})
	switch {
	case dial.IsTimeout(err):
		return &refusal{reason: reason.TLSTimeout, status: 400, err: errors.New("the client did not send a complete TLS ClientHello in time; the routes need the server name in it")}
	case err != nil:
		return &refusal{reason: reason.ClientGone, status: 400, err: err}
	case !complete:
		return &refusal{reason: reason.TLSFailed, status: 400, err: fmt.Errorf("the TLS ClientHello exceeds the maximum of %d bytes", maxClientHello)}
	case hello.Message != nil:
		c.setTLSVersion(unknownTLS) // the endpoint chooses it
		s.peer.UseServerName(relay.ServerName(hello.Message))
	}
	return nil
}

func (tcpHandler) serve(c *conn) error {
	if err := c.decide(&access.Request{}); err != nil {
		return err
	}
	upstream, _, err := c.reach(nil)
	if err != nil {
		return err
	}
	return c.relay(upstream, relay.Options{Idle: c.setup.settings.IdleTimeout})
}

// relay hands both connections to the relay. After an error the endpoint has been given up.
func (c *conn) relay(upstream net.Conn, o relay.Options) error {
	client := c.setup.client
	o.Counters = &c.listener.bytes
	err := c.handOver(func() (relay.Pair, error) {
		client.SetDeadline(time.Time{})
		upstream.SetDeadline(time.Time{})
		return c.listener.relay.Add(client, upstream, o, c.done)
	})
	if err != nil {
		c.giveUp(upstream)
		return err
	}
	c.reportServed()
	return nil
}

// giveUp releases an endpoint that has accepted a client which is not served after all.
func (c *conn) giveUp(upstream net.Conn) {
	upstream.Close()
	c.releaseSource()
	c.lease.Done(balancer.Broken)
}
