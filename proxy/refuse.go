package proxy

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
)

const (
	// finalPacketTimeout is how long a client may take to read its refusal.
	finalPacketTimeout = 2 * time.Second
	// maxRefusing limits how many connections over a limit are read up to their first message, for at most refuseTimeout,
	// so that they can be told why. The others are closed.
	maxRefusing   = 64
	refuseTimeout = 3 * time.Second
)

// readBeforeRefusing reads the first message of a client that is over a limit, so that the refusal can answer it.
func (c *conn) readBeforeRefusing(err error) {
	if r, ok := errors.AsType[*refusal](err); !ok || !r.limit || !c.protocol().answers {
		return
	}
	defer c.listener.refusing.Add(-1)
	if c.listener.refusing.Add(1) > maxRefusing {
		return
	}
	s := *c.setup.settings
	s.HandshakeTimeout, s.ConnectTimeout = min(s.HandshakeTimeout, refuseTimeout), min(s.ConnectTimeout, refuseTimeout)
	s.ProxyTimeout = min(s.ProxyTimeout, refuseTimeout)
	c.setup.settings, c.setup.refusing = &s, true
	if c.readProxyHeader() == nil && c.handshake() == nil {
		c.protocol().read(c) // whatever happens here, the limit is the reason
	}
}

// refuse closes a connection that is not served. The client is told why, if its protocol can do that.
func (c *conn) refuse(err error) {
	c.mu.Lock()
	closing, aborted := c.setup.closing, c.setup.aborted
	c.mu.Unlock()
	r := &refusal{reason: reason.ClientGone, status: 400, err: err}
	errors.As(err, &r)
	if errors.Is(r.err, budget.ErrUsedUp) { // whichever step was reading
		r = &refusal{reason: reason.LocalLimit, status: 503, err: budget.ErrUsedUp}
	}
	if closing != "" { // the error is only a consequence
		r = &refusal{reason: closing, status: 503}
	}
	if !aborted {
		c.sendFinal(c.protocol().answer(c, r))
	}
	if t, ok := c.setup.client.(interface{ CloseWrite() error }); ok {
		t.CloseWrite() // close_notify, if there is TLS
	}
	c.setup.stream.Close()
	l := c.listener
	c.releaseHalfOpen()
	text := r.Error()
	switch r.reason {
	case reason.HealthCheck, reason.Challenge:
		l.closed.add(r.reason)
	case reason.ClientGone:
		l.refused.add(r.reason)
	default:
		l.refused.add(r.reason)
		l.lastRefusal.Store(&text)
	}
	if d, ok := errors.AsType[*reach.Declined](r.err); ok {
		l.countCode(d)
	}
	l.log.Debug("refused", "client", c.from(), "peer", c.peer(), "reason", r.reason, "error", r.err)
	c.finish(accesslog.Record{
		Status: r.status, Reason: r.reason, Error: c.rememberRefusal(r),
		BytesReceived: uint64(c.received), BytesSent: uint64(c.answered),
	})
}

// sendFinal sends the last packet, if there is one, to the client, and gives it time to read it. Closing a socket with unread bytes
// would make the kernel discard the packet (RFC 2525 section 2.17).
func (c *conn) sendFinal(packet []byte) {
	if packet == nil {
		return
	}
	client := c.setup.client
	until := time.Now().Add(finalPacketTimeout)
	client.SetDeadline(until)
	n, err := client.Write(packet)
	c.answered += uint32(n)
	c.listener.bytes.ToClient.Add(uint64(n))
	if err != nil {
		return
	}
	if t, ok := client.(interface{ CloseWrite() error }); ok {
		t.CloseWrite()
	}
	c.setup.stream.CloseWrite()
	c.setup.stream.SetReadDeadline(time.Now().Add(finalPacketTimeout / 4))
	buf := make([]byte, 512)
	for range 64 {
		if _, err := c.setup.stream.Read(buf); err != nil {
			return
		}
	}
}
