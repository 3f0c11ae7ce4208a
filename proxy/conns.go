package proxy

import (
	"iter"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// Conns returns the live connections, and the HTTP responses that may never end. Those that begin during the iteration may be missed, and
// those that have just ended may be included. No lock is held while the loop body runs.
func (l *Listener) Conns() iter.Seq[served.Conn] {
	return func(yield func(served.Conn) bool) {
		l.conns.each(func(c *conn) bool {
			for _, response := range c.endlessResponses() {
				if !yield(response) {
					return false
				}
			}
			return yield(servedConn{c})
		})
	}
}

// servedConn implements [served.Conn]. It has only one pointer, so that it becomes an interface value without an allocation.
type servedConn struct{ *conn }

func (c servedConn) Info() served.Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	info := served.Info{
		Listener: c.listener.name, Since: c.since(), Calls: c.mayCall(), Opaque: c.protocol().opaque,
		ClientID: c.connect.unpack().ClientID, Assigned: c.connect.assigned, Persistent: c.isPersistent(), Key: c.identity(),
	}
	if c.pair != nil {
		info.State, info.Upstream, info.Endpoint = served.Open, c.lease.Upstream(), c.lease.Addr()
	}
	if w, ok := c.pair.(*web.Conn); ok {
		if lease, upgraded := w.Lease(); upgraded {
			info.Upstream, info.Endpoint, info.Opaque = lease.Upstream(), lease.Addr(), true
		}
	}
	if c.closing.Load() {
		info.State = served.Closing
	}
	return info
}

func (c servedConn) Destination() (upstream string, byShare bool) {
	s, present := c.listener.nextSettings(), c.Info().Upstream
	if present == "" || s == nil {
		return "", false
	}
	if w := c.webConn(); w != nil {
		return destinationOf(w, w.Upgrade()), false
	}
	c.mu.Lock() // A live move may replace c.extra.
	client, request := c.client(), c.readExtra().request
	c.mu.Unlock()
	switch {
	case !s.Allows(client.Source) || s.Bans(client.ClientID):
		return "", false
	case s.Routes == nil:
		return s.Route.Name, c.noteShare(false)
	case c.protocol().forwardable && request == nil && s.Routes.Table.ReadsRequests():
		return present, false // no route compared its request when it connected
	}
	if choice := s.Routes.ChoiceOf(&client); choice.Upstream != "" && choice.Route.Upstream != nil {
		upstream = choice.Upstream
	}
	return upstream, c.noteShare(s.Routes.Table.Splits(&client))
}

func (c servedConn) Misplaced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pair == nil || c.lease.Upstream() == "" {
		return false
	}
	var by string
	if r := c.listener.settings.Load().routeTo(c.lease.Upstream()); r != nil {
		by = r.HashKey
	}
	return c.lease.Misplaced(c.key(by))
}

func (c servedConn) Close(why string, within time.Duration) {
	if why == reason.Revoked { // A graceful close would wait for requests and calls, which the client can keep open.
		c.close(why)
		return
	}
	c.closeGracefully(gracefulCloseFor(why), within)
}

// noteShare records whether a share decides where the client belongs, and reports whether one ever has. Removing a route with a share is a
// change of that share too, and afterwards the routes cannot tell which clients it applied to.
func (c *conn) noteShare(decides bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byShare = c.byShare || decides
	return c.byShare
}

// routeTo returns how MQTT and TCP connections reach an upstream, or nil if no route leads there.
func (s *Settings) routeTo(upstream string) *Route {
	if s.Routes == nil {
		if s.Route.Name == upstream {
			return &s.Route
		}
		return nil
	}
	for i := range s.Routes.Choices {
		if c := &s.Routes.Choices[i]; c.Upstream == upstream && c.Route != nil {
			return c.Route
		}
	}
	return nil
}

// isPersistent reports whether the client can return to its MQTT session.
func (c *conn) isPersistent() bool { return c.connect.persistent && c.connect.chosenID() != "" }

// identity returns the Key of [served.Info].
func (c *conn) identity() uint64 {
	if key := c.clientKey(); key != 0 {
		return uint64(key)
	}
	ip := c.from().Addr().As16()
	return uint64(balancer.KeyOfBytes(ip[:]))
}
