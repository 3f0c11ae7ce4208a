package probe

import (
	"context"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
)

// settleTime is how long a connection must stay open: an overloaded EMQX accepts connections and resets them at once.
const settleTime = 50 * time.Millisecond

// TCP connects, sends the PROXY header and performs the TLS handshake if configured, waits whether the connection stays open, and closes it.
type TCP struct {
	Dialer dial.Dialer
}

// Probe implements [balancer.Prober].
func (p TCP) Probe(ctx context.Context, addr string) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	c, err := p.open(ctx, addr)
	if err != nil {
		return result(ctx, beforeResponse(err))
	}
	c.hangUp()
	return nil
}

// open returns a connection that has stayed open. It requires a context with a deadline.
func (p TCP) open(ctx context.Context, addr string) (*conn, error) {
	c, err := connect(ctx, p.Dialer, addr)
	if err != nil {
		return nil, err
	}
	if err := p.prepare(c); err != nil {
		c.hangUp()
		return nil, err
	}
	return c, nil
}

func (p TCP) prepare(c *conn) error {
	if err := c.start(); err != nil {
		return err
	}
	if err := c.staysOpen(settleTime); err != nil {
		return endsAtOnce(err)
	}
	return nil
}

func endsAtOnce(err error) error {
	return fmt.Errorf("accepts connections but closes them immediately, possibly because it has reached a limit: %w", reason(err))
}
