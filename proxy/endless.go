package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// endlessResponse is an HTTP response without a Content-Length, such as an event stream, which might run forever. mqedge must end it when
// its endpoint is drained or fails, when an operator kicks (disconnects) its client, and in a shutdown. It implements [served.Conn], so
// that these actions can target the single response instead of its whole connection.
type endlessResponse struct {
	served.Immovable
	httpConn *httpConn
	response *web.Endless
}

func (e *endlessResponse) Info() served.Info {
	info := served.Info{
		State: served.Open, Listener: e.httpConn.conn.listener.name, Since: e.response.Since,
		Upstream: e.response.Upstream, Endpoint: e.response.Endpoint, Key: e.httpConn.conn.client.reconnectKey(),
	}
	if e.response.Closing() {
		info.State = served.Closing
	}
	return info
}

// Traits returns what a kick can match: just the client's address from a load balancer's header, if any. Such a kick ends this response,
// while the load balancer's connection stays open for its other clients.
func (e *endlessResponse) Traits() group.Client {
	address, _ := e.httpConn.forwardedAddr(e.response.Request)
	return group.Client{Address: address}
}

// Destination returns the upstream that would get the request now. Percentage routes are not tracked for HTTP.
func (e *endlessResponse) Destination() (upstream string, matchedPercentRoute bool) {
	return e.httpConn.upstreamFor(e.httpConn.conn.listener.settingsOnReconnect(), e.response.Request), false
}

// Misplaced returns false, so that a rebalance leaves the response alone.
func (e *endlessResponse) Misplaced() bool { return false }

// Revoked returns false, because a revoked certificate closes the whole connection, which also ends the response.
func (e *endlessResponse) Revoked() bool { return false }

// Close ends the response. within is its grace period, which a shutdown may extend to responseGraceEnd.
func (e *endlessResponse) Close(why string, within time.Duration) {
	if until := e.httpConn.conn.listener.responseGraceEnd.Load(); until != nil && why == reason.Shutdown {
		within = max(within, time.Until(*until))
	}
	e.response.Close(why, within)
}
