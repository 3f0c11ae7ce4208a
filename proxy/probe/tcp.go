package probe

import (
	"context"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
)

// settleTime is how long a connection must stay open for the probe to succeed. Connecting alone proves too little, because an EMQX node at
// max_connections or max_conn_rate accepts each connection and resets it at once.
const settleTime = 50 * time.Millisecond

// TCP is the prober that speaks no application protocol. It connects, sends the PROXY header and performs the TLS handshake if the dialler
// has them, and succeeds if the connection then stays open for settleTime. It cannot detect a hung process, because the kernel still
// accepts connections.
type TCP struct {
	Dialer dial.Dialer
}

// Probe implements [balancer.Prober].
func (p TCP) Probe(ctx context.Context, addr string) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	c, err := p.open(ctx, addr)
	if err != nil {
		return probeResult(ctx, markCloseAsUnanswered(err))
	}
	c.closeWithFIN()
	return nil
}

// open returns a connection that has stayed open for settleTime. The caller must close it. ctx must have a deadline.
func (p TCP) open(ctx context.Context, addr string) (*conn, error) {
	c, err := connect(ctx, p.Dialer, addr)
	if err != nil {
		return nil, err
	}
	if err := p.prepare(c); err != nil {
		c.closeWithFIN()
		return nil, err
	}
	return c, nil
}

func (p TCP) prepare(c *conn) error {
	if err := c.startProxyAndTLS(); err != nil {
		return err
	}
	if err := c.staysOpen(settleTime); err != nil {
		return closedImmediately(err)
	}
	return nil
}

func closedImmediately(err error) error {
	return fmt.Errorf("accepts connections but closes them immediately, possibly because it has reached a limit: %w", shortenNetError(err))
}
