package carrier

import (
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/relay"
)

// A client's gRPC connection belongs to one upstream (group of servers), but a route may send some of its calls to a second upstream. For
// example, one connection can carry calls for the upstreams "orders" and "billing". The second upstream may run in a different event loop,
// so the first upstream must not touch its state.
//
// Such calls therefore pass through a link, which is an HTTP/2 connection in memory. To the first upstream, the link looks like a
// connection to a provider (gRPC server). To the second upstream, the link looks like a connection from a client. So the upstreams share no
// state, and flow control, limits and deadlines need no special case.

// Destination is the upstream that a route has chosen for a call, if that is not the upstream of the client's connection. The connection's
// [grpcrelay.Gate] returns the Destination when it admits the call, and [clientConn.Admit] replaces it with the link.
type Destination interface{ Carrier() *Carrier }

// link carries the calls of one client connection to one destination upstream. Only the event loop of the client's own upstream may use it.
type link struct {
	conn    *grpcrelay.Provider
	waiting []*grpcrelay.Call // These calls wait until the destination's HTTP/2 SETTINGS have arrived.
	closing bool              // The link takes no more calls, because the destination is shutting down.
}

// linkTo returns this connection's link to another upstream, given by its Carrier. The first call for that upstream creates the link.
func (cc *clientConn) linkTo(other *Carrier) *link {
	if l := cc.links[other]; l != nil {
		return l
	}
	l := new(link)
	near, far := newPipe(cc.carrier.loop, other.loop)
	l.conn = cc.carrier.grpcGroup.Provider(near, grpcrelay.ProviderOptions{Changed: func(p *grpcrelay.Provider) {
		if l.closing = !p.Ready(); l.closing && cc.links[other] == l {
			delete(cc.links, other) // The next call gets a new link. This link closes when its open calls have ended.
		}
		l.sendWaiting()
	}})
	near.handler = &providerConn{Provider: l.conn}
	// The far end gets its handler in the destination's loop. That happens before the first bytes arrive there, because the near end
	// writes only at the end of this loop's current iteration.
	other.loop.Do(func() {
		far.handler = (&clientConn{carrier: other, counters: new(relay.Counters), done: func(relay.Result) {}}).begin(far)
	})
	if cc.links == nil {
		cc.links = make(map[*Carrier]*link)
	}
	cc.links[other] = l
	return l
}

// send forwards a call through the link, or keeps the call until the link is ready. If the link is closing, the call fails.
func (l *link) send(c *grpcrelay.Call) {
	if !l.conn.Ready() && !l.closing {
		l.waiting = append(l.waiting, c)
	} else if c.Forward(l.conn, grpcrelay.ForwardOptions{}) != nil {
		c.Fail(codes.Unavailable, "the upstream of this call is not accepting calls")
	}
}

func (l *link) sendWaiting() {
	waiting := l.waiting
	l.waiting = nil
	for _, c := range waiting {
		l.send(c)
	}
}

// linkDispatcher sends each call that has a [Destination] through its link, and passes all other calls to the upstream's own Handler. That
// Handler never hears of a linked call: the destination chooses the provider and retries, and package grpcrelay relays the response.
type linkDispatcher struct{ grpcrelay.Handler }

func (d linkDispatcher) Call(c *grpcrelay.Call) {
	if l, ok := c.Destination().(*link); ok {
		l.send(c)
		return
	}
	d.Handler.Call(c)
}

func (d linkDispatcher) Forwarded(c *grpcrelay.Call, o grpcrelay.Outcome) {
	if c.Destination() == nil {
		d.Handler.Forwarded(c, o)
	}
}

func (d linkDispatcher) DeadlineExceeded(c *grpcrelay.Call) {
	if c.Destination() == nil {
		d.Handler.DeadlineExceeded(c)
	}
}

func (d linkDispatcher) Ended(c *grpcrelay.Call, e grpcrelay.End) {
	if l, ok := c.Destination().(*link); ok {
		l.waiting = slices.DeleteFunc(l.waiting, func(other *grpcrelay.Call) bool { return other == c })
		return
	}
	d.Handler.Ended(c, e)
}
