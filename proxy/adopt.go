package proxy

import (
	"fmt"
	"math"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Adoption is a connection of another process, with what it needs in this one.
type Adoption struct {
	Moved   Moved
	Pool    *balancer.Pool // of Moved.Upstream; nil for gRPC
	Sources *ports.Set     // of Moved.Upstream; nil = the kernel chooses
	Files   []int          // as in [Moving]
}

// Adopt serves a connection of another process from now on. It takes ownership of the descriptors. The connection counts
// towards the limits, but they never refuse it. After an error it is closed, and has its line in the access log.
func (l *Listener) Adopt(a Adoption) error {
	m := &a.Moved
	c := m.restore(l)
	if m.Calls == nil {
		c.lease = a.Pool.AdoptConnection(m.Endpoint, m.EndpointName)
	}
	if a.Sources != nil && m.Source.IsValid() {
		c.ensureExtra().source = a.Sources.Adopt(m.Source, m.SourceEndpoint)
	}
	if c.keepAlive > 0 { // The previous process may be a version that closes every client after 1.5 keep alives.
		m.Pair.Idle = l.settings.Load().keepAliveTimeout(c.keepAlive)
	}
	l.places.Add(1)
	c.places = placed
	if l.settings.Load().MaxConnectionsPerIP > 0 {
		l.takePlaceOf(c.from().Addr(), math.MaxInt)
		c.places |= placedByIP
	}
	c.count()
	l.adopted.Add(1)
	l.serving.Add(1)
	if err := c.carry(m, a.Files); err != nil {
		c.done(relay.Result{
			Reason: reason.Shutdown, FromClient: m.Pair.FromClient, ToUpstream: m.Pair.ToUpstream,
			FromUpstream: m.Pair.FromUpstream, ToClient: m.Pair.ToClient,
		})
		return fmt.Errorf("cannot take over the connection from %s to listener %s: %w", c.from(), l.name, err)
	}
	c.reportServed()
	return nil
}

// carry hands an adopted connection to the relay, or to the upstream of its calls.
func (c *conn) carry(m *Moved, files []int) (err error) {
	c.mu.Lock() // others find it in the table before it has a pair
	defer c.mu.Unlock()
	c.listener.conns.add(c)
	if m.Calls != nil {
		c.pair, err = c.adoptCalls(m.Calls, files[0])
	} else {
		packets := m.follower(c)
		if m.Live != nil && packets != nil && c.liveRoute() != nil { // Otherwise CONNECT is forgotten.
			packets = m.Live.Restore(packets)
		}
		o := relay.Options{Counters: &c.listener.bytes, Follow: packets}
		c.pair, err = c.listener.relay.Adopt(m.Pair, files[0], files[1], o, c.done)
	}
	if err != nil {
		c.pair, c.setup = nil, &setupState{closing: reason.Shutdown, aborted: true} // for those that have found it meanwhile
	}
	return err
}
