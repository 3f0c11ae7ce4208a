package proxy

import (
	"errors"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// reportServed reports the arrival of a connection that the relay has taken over. A CONNACK with an error is relayed too.
func (c *conn) reportServed() {
	c.mu.Lock() // A live move may replace the lease and c.extra.
	upstream, endpoint, key := c.lease.Upstream(), c.lease.Addr(), c.identity()
	c.mu.Unlock()
	if c.connackCode > 0 {
		endpoint = ""
	}
	c.reportArrival(key, upstream, endpoint)
}

// reportArrival calls [Settings].Arrived. The endpoint is empty if the upstream has refused the client.
func (c *conn) reportArrival(key uint64, upstream, endpoint string) {
	if arrived := c.listener.settings.Load().Arrived; arrived != nil {
		arrived(served.Arrival{Key: key, Persistent: c.isPersistent(), At: c.since(), Upstream: upstream, Endpoint: endpoint})
	}
}

// isUpstreamFault reports whether a client is refused because of its upstream, and not because of itself or of this process.
func isUpstreamFault(err error) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && (r.reason == reason.NoEndpoint || r.reason == reason.UpstreamFailed || r.reason == reason.UpstreamDeclined)
}
