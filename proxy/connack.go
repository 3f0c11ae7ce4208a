package proxy

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// probeAfter is how long an endpoint may take to answer CONNECT before it is probed. It may only be waiting for a
// database or a hook server.
const probeAfter = 3 * time.Second

var (
	errNoConnack = errors.New("no CONNACK")
	errSilent    = fmt.Errorf("%w in time", errNoConnack)
	errEjected   = errors.New("ejected before it answered CONNECT")
)

// declined is the error of an endpoint whose CONNACK refuses the client in a way that another endpoint may not.
type declined struct {
	level, code byte
	answer      []byte // the packet
}

func (d *declined) Error() string {
	return "answered CONNECT with " + d.name()
}

// awaitConnack reads the endpoint's answer to CONNECT. The client does not get it while another endpoint may accept.
func (c *conn) awaitConnack(upstream net.Conn, lease *balancer.Lease) ([]byte, error) {
	if !c.protocol().mqtt {
		return nil, nil
	}
	s := c.setup.settings
	c.keepAlive = c.connect.keepAlive
	asked := time.Now()
	from := &c.setup.pending
	*from = pendingConnack{Conn: upstream, client: c, lease: *lease, until: asked.Add(c.setup.route.ConnackTimeout)}
	connack, answer, err := c.readConnack(from)
	for errors.Is(err, mqtt.ErrAuthFirst) {
		lease.Answered(time.Since(asked))
		if err = c.exchangeAuth(from, answer); err != nil {
			break
		}
		asked = time.Now()
		from.until = asked.Add(c.setup.route.ConnackTimeout)
		connack, answer, err = c.readConnack(from)
	}
	switch {
	case errors.Is(err, mqtt.ErrTooLarge):
		lease.Answered(time.Since(asked))
		return answer, nil // the client and the endpoint continue
	case errors.Is(err, mqtt.ErrNotConnack), err == errSilent, err == errEjected, err == errClientLeft, err == errSilentClient:
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w, it closed the connection: %w", errNoConnack, err)
	}
	if mqtt.Retryable(c.connect.level, connack.ReasonCode) {
		d := &declined{c.connect.level, connack.ReasonCode, answer}
		if !s.OneEndpoint && !c.setup.authenticating {
			return nil, d
		}
		if mayBeClientFault(d) {
			lease.Suspect()
		}
	} else {
		lease.Answered(time.Since(asked))
	}
	c.mu.Lock() // Connections and Conns may read it
	c.connect.assign(connack.AssignedClientID)
	if connack.HasSessionExpiry { // MQTT 5.0 section 3.2.2.3.2
		c.connect.persistent = connack.SessionExpiry > 0
	}
	c.mu.Unlock()
	c.connackCode = int16(connack.ReasonCode)
	if connack.HasServerKeepAlive { // MQTT-3.2.2-21
		c.keepAlive = connack.ServerKeepAlive
	}
	return answer, nil
}

// readConnack reads the next answer of an endpoint, and returns all of its bytes.
func (c *conn) readConnack(from *pendingConnack) (mqtt.Connack, []byte, error) {
	limit := c.setup.settings.MaxConnectSize
	if c.setup.upgrade == nil {
		return mqtt.ReadConnack(from, c.setup.scratch.answer[:], c.connect.level, limit)
	}
	rest := c.setup.rest
	c.setup.rest = nil
	return ws.ReadConnack(from, rest, c.connect.level, limit)
}

// pendingConnack reads the answer of an endpoint to CONNECT. While there is none the endpoint is probed. The wait
// ends when the probes eject the endpoint, or when the client leaves.
type pendingConnack struct {
	net.Conn
	client *conn
	lease  balancer.Lease // a copy; reach calls Done
	until  time.Time
}

func (a *pendingConnack) Read(b []byte) (int, error) {
	for {
		look := time.Now().Add(probeAfter)
		if a.until.Before(look) {
			look = a.until
		}
		a.SetReadDeadline(look)
		n, err := a.Conn.Read(b)
		if n > 0 || !isTimeout(err) {
			return n, err
		}
		a.lease.Suspect()
		switch {
		case a.client.clientLeft():
			return 0, errClientLeft
		case !time.Now().Before(a.until):
			return 0, errSilent
		case a.lease.Ejected():
			return 0, errEjected
		}
	}
}

// attempt is an endpoint that received CONNECT and did not serve the client. Its lease is kept until it is known
// whether another endpoint accepts the client.
type attempt struct {
	lease  balancer.Lease
	err    error
	waited time.Duration // until the answer or the error
	// stalled: the next endpoint had not served anybody meanwhile either. A single hung node keeps a whole EMQX
	// cluster from accepting clients: the others refuse them after 15 s, or answer only when it runs again.
	stalled bool
}

// compare checks the endpoint that is tried next, before it gets the client.
func (a *attempt) compare(next *balancer.Lease) {
	if a.waited > probeAfter || a.err == errSilent {
		a.stalled = !next.AnsweredWithin(a.waited / 2)
	}
}

// settle counts a failure of the endpoint if another one accepted the client. Otherwise a probe decides.
func (a *attempt) settle(accepted bool, client balancer.Key) {
	if accepted && !a.stalled {
		a.lease.RefusedTo(client, a.err)
		return
	}
	a.lease.DoneError(balancer.Unserved, a.err)
}

// clientKey identifies a client that chose its own id; it is 0 for others.
func (c *conn) clientKey() balancer.Key { return balancer.KeyOf(c.connect.chosenID()) }

// mayBeClientFault reports whether the client may have caused an endpoint's failure.
func mayBeClientFault(err error) bool {
	var d *declined
	var status *ws.StatusError
	switch {
	case dial.IsLocal(err):
		return false
	case errors.As(err, &d):
		return !isClientFault(d)
	}
	return errors.Is(err, errNoConnack) || errors.Is(err, mqtt.ErrNotConnack) || errors.As(err, &status)
}

// isClientFault reports whether a refusal is due to the client's behaviour. EMQX answers 0x89 to clients that
// reconnect faster than it can clean up, and 0x97 when the quota of a tenant or of the licence is used up.
func isClientFault(d *declined) bool {
	return d.level == mqtt.Level5 && (d.code == mqtt.ServerBusy || d.code == mqtt.QuotaExceeded)
}

// hasAnswered reports whether an endpoint failed by an answer of its own, so that it is done with the client.
func hasAnswered(err error) bool {
	_, refused := errors.AsType[*declined](err)
	_, notUpgraded := errors.AsType[*ws.StatusError](err)
	return refused || notUpgraded
}

// outcomeOf returns the outcome of an attempt that is not kept until the next endpoint has answered.
func outcomeOf(err error) balancer.Outcome {
	if err == errEjected || hasAnswered(err) {
		return balancer.Broken
	}
	return dial.Outcome(err)
}
