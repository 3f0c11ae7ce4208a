package proxy

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/ws"
)

const (
	// staleAfter is the time after which to check whether an MQTT client still waits. It may have given up and
	// connected again, and its old CONNECT would close the new connection (MQTT-3.1.4-3).
	staleAfter = 100 * time.Millisecond
	// moreTries is how long, in addition to connack_timeout, other endpoints are tried.
	moreTries = 5 * time.Second
)

var errClientLeft = errors.New("the client closed the connection while it waited for an endpoint")

// reach tries endpoints until one accepts the connection, the PROXY header and the client's first bytes, and has
// answered if these are a CONNECT. The answer is for the client.
func (c *conn) reach(first []byte) (upstream net.Conn, answer []byte, err error) {
	var unserved []attempt
	upstream, answer, err = c.tryEach(first, &unserved)
	accepted := err == nil && c.connackCode == 0
	for i := range unserved {
		unserved[i].settle(accepted, c.clientKey())
	}
	if isUpstreamFault(err) {
		c.reportArrival(c.identity(), c.setup.route.Name, "")
	}
	return upstream, answer, err
}

// tryEach tries one endpoint after the other. It adds to unserved those that received CONNECT and did not serve the
// client.
func (c *conn) tryEach(first []byte, unserved *[]attempt) (net.Conn, []byte, error) {
	r := c.setup.route
	began := time.Now()
	search := balancer.Search{Key: c.key(r.HashKey), Tries: r.Tries}
	var last *unservedError
	for {
		if c.isClosing() {
			return nil, nil, &refusal{status: 503}
		}
		lease, err := search.Next(r.Upstream)
		if err != nil {
			if last != nil {
				return nil, nil, unreachable(last)
			}
			return nil, nil, &refusal{reason: reason.NoEndpoint, status: 502, err: err}
		}
		for i := range *unserved {
			(*unserved)[i].compare(&lease)
		}
		start := time.Now()
		d, addr := c.dialerFor(r, &search, &lease)
		upstream, err := c.connectTo(d, addr, first, began)
		took := time.Since(start)
		if err == nil {
			lease.Established(took)
			var answer []byte
			if answer, err = c.awaitConnack(upstream.Conn, &lease); err == nil {
				return c.commit(&upstream, lease, took), answer, nil
			}
			abandon(&upstream, err)
		}
		x := c.ensureExtra()
		x.addFailed(accesslog.Attempt{Addr: lease.Addr(), Name: lease.Name(), ConnectTime: took, Failed: true})
		if err == errClientLeft || err == errSilentClient {
			lease.Done(balancer.Broken)
			return nil, nil, &refusal{reason: reason.ClientGone, status: 400, err: err}
		}
		last = last.next(&lease, err)
		search.Failed(&lease, err)
		if mayBeClientFault(err) {
			*unserved = append(*unserved, attempt{lease: lease, err: err, waited: time.Since(start) - took})
		} else {
			lease.DoneError(outcomeOf(err), err)
		}
		final := c.setup.authenticating || c.setup.settings.OneEndpoint && c.sent > 0 // it may have received CONNECT
		if final || time.Since(began) > r.ConnackTimeout+moreTries || isExhausted(err) {
			return nil, nil, unreachable(last)
		}
	}
}

// key returns the key by which the pool keeps clients together; see [Route].HashKey.
func (c *conn) key(by string) balancer.Key {
	var key string
	switch by {
	case "":
		return 0
	case "client_id":
		key = c.connect.chosenID()
	case "username":
		key = c.connect.unpack().Username
	case "sni":
		key = c.serverName()
	}
	if key == "" {
		key = c.from().Addr().String()
	}
	return balancer.KeyOf(key)
}

// dialerFor returns how and where to connect to the endpoint that the search has just picked.
func (c *conn) dialerFor(r *Route, search *balancer.Search, l *balancer.Lease) (*dial.Dialer, string) {
	addr := c.addrOf(r, l)
	return r.Dialer.Watched(search.Watch(l)), addr
}

// addrOf returns where to connect to the endpoint of a lease. What happens at its WebSocket port says nothing about its
// MQTT port, so addrOf marks the lease then.
func (c *conn) addrOf(r *Route, l *balancer.Lease) string {
	if c.protocol().name != MQTTOverWebSocket {
		return l.Addr()
	}
	addr, err := dial.AtPort(l.Addr(), r.WebSocketPort)
	if err != nil || addr == l.Addr() {
		return l.Addr()
	}
	l.UseOtherPort()
	return addr
}

// connectTo dials addr and sends the PROXY header and the client's first bytes. The client has waited since began.
func (c *conn) connectTo(d *dial.Dialer, addr string, first []byte, began time.Time) (dial.Conn, error) {
	c.sent = 0
	header, err := d.AppendHeader(c.setup.scratch.opening[:0], &c.setup.decision.Client)
	if err != nil {
		return dial.Conn{}, err
	}
	upstream, unsent, err := d.Open(c.listener.relay, c.setup.stream, addr, header)
	if err != nil {
		return dial.Conn{}, err
	}
	c.sent = uint32(len(header) - len(unsent))
	if u := c.setup.upgrade; u != nil {
		err, unsent = c.upgrade(upstream.Conn, u, unsent), nil
	}
	if err == nil && time.Since(began) > staleAfter && c.protocol().mqtt && c.clientLeft() {
		upstream.Close() // the endpoint has nothing to act on
		return dial.Conn{}, errClientLeft
	}
	if err == nil {
		err = c.sendFirst(upstream.Conn, unsent, first)
	}
	if err != nil {
		abandon(&upstream, err)
		return dial.Conn{}, certs.Explain(err)
	}
	return upstream, nil
}

// abandon ends an attempt that failed. No message is lost by a reset, because those after CONNECT are still held.
func abandon(upstream *dial.Conn, err error) {
	if hasAnswered(err) {
		upstream.Close() // EMQX logs a warning for a reset
		return
	}
	upstream.Reset()
}

// commit makes the client's connection the owner of the lease and the source port.
func (c *conn) commit(upstream *dial.Conn, lease balancer.Lease, took time.Duration) net.Conn {
	stream, source := upstream.Commit()
	if source.Source().IsValid() {
		c.ensureExtra().source = source
	}
	c.mu.Lock()
	c.lease, c.connectTime = lease, microsOf(took)
	c.mu.Unlock()
	return stream
}

// releaseSource releases the source port, if there is one.
func (c *conn) releaseSource() {
	if c.extra != nil {
		c.extra.source.Release()
	}
}

// sendFirst sends the client's first bytes. If the endpoint does not accept them, they may be the cause.
func (c *conn) sendFirst(upstream net.Conn, header, first []byte) error {
	err := c.send(upstream, append(header, first...))
	if err != nil && len(first) > 0 {
		return fmt.Errorf("%w, it closed the connection: %w", errNoConnack, err)
	}
	return err
}

func (c *conn) send(upstream net.Conn, b []byte) error {
	if len(b) == 0 {
		return nil
	}
	n, err := upstream.Write(b)
	c.sent += uint32(n)
	return err
}

// upgrade requests a WebSocket from the endpoint.
func (c *conn) upgrade(upstream net.Conn, u *ws.Upgrade, header []byte) (err error) {
	key, out := ws.NewKey(), &c.setup.decision.Outgoing
	u.Rewrite(out.Target, out.Edits)
	if err = c.send(upstream, u.AppendRequest(header, key, c.setup.decision.Client.Addr())); err == nil {
		c.setup.rest, err = ws.ReadAccepted(upstream, key)
	}
	return err
}
