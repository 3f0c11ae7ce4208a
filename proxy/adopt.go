package proxy

import (
	"fmt"
	"math"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Adoption is a connection of another process, with what it needs in this one.
type Adoption struct {
	Moved            Moved
	Pool             *balancer.Pool // of Moved.Upstream
	Sources          *ports.Set     // of Moved.Upstream; nil = the kernel chooses
	Client, Upstream int            // descriptors
}

// Adopt serves a connection of another process from now on. It takes ownership of the descriptors. The connection counts
// towards the limits, but they never refuse it. After an error it is closed, and has its line in the access log.
func (l *Listener) Adopt(a Adoption) error {
	m := &a.Moved
	c := m.restore(l)
	c.lease = a.Pool.AdoptConnection(m.Endpoint)
	if a.Sources != nil && m.Source.IsValid() {
		c.ensureExtra().source = a.Sources.Adopt(m.Source, m.SourceEndpoint)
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
	if err := c.carry(m, a.Client, a.Upstream); err != nil {
		c.done(relay.Result{
			Reason: ReasonShutdown, FromClient: m.Pair.FromClient, ToUpstream: m.Pair.ToUpstream,
			FromUpstream: m.Pair.FromUpstream, ToClient: m.Pair.ToClient,
		})
		return fmt.Errorf("connection of %s to listener %s: %w", c.from(), l.name, err)
	}
	return nil
}

// carry hands an adopted connection to the relay.
func (c *conn) carry(m *Moved, client, upstream int) (err error) {
	c.mu.Lock() // others find it in the table before it has a pair
	defer c.mu.Unlock()
	c.listener.conns.add(c)
	c.pair, err = c.listener.relay.Adopt(m.Pair, client, upstream, relay.Options{Counters: &c.listener.bytes, Follow: m.follower(c)}, c.done)
	if err != nil {
		c.pair, c.setup = nil, &setupState{closing: ReasonShutdown, aborted: true} // for those that have found it meanwhile
	}
	return err
}
