package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// endlessResponse is an HTTP response without a Content-Length, such as an event stream. It may never end by itself, so it implements
// [served.Conn], through which it can be closed without its connection. Only drains, failed endpoints, kicks and a shutdown do that.
type endlessResponse struct {
	served.Immovable
	requests *requests
	response *web.Endless
}

func (e *endlessResponse) Info() served.Info {
	info := served.Info{
		State: served.Open, Listener: e.requests.conn.listener.name, Since: e.response.Since,
		Upstream: e.response.Upstream, Endpoint: e.response.Endpoint, Key: e.requests.conn.client.reconnectKey(),
	}
	if e.response.Closing() {
		info.State = served.Closing
	}
	return info
}

// Traits has only the client address that a load balancer has named, if any. A kick can then end this client's response, while the load
// balancer's connection stays open for its other clients.
func (e *endlessResponse) Traits() group.Client {
	address, _ := e.requests.forwardedAddr(e.response.Request)
	return group.Client{Address: address}
}

func (e *endlessResponse) Destination() (upstream string, routedByShare bool) {
	return e.requests.upstreamFor(e.requests.conn.listener.settingsOnReconnect(), e.response.Request), false
}

func (e *endlessResponse) Misplaced() bool { return false }

// Revoked returns false, because a revoked certificate closes the whole connection, which also ends the response.
func (e *endlessResponse) Revoked() bool { return false }

// Close ends the response. In a shutdown, it allows at least the time that [SpareResponses] has set.
func (e *endlessResponse) Close(why string, within time.Duration) {
	if until := e.requests.conn.listener.responsesUntil.Load(); until != nil && why == reason.Shutdown {
		within = max(within, time.Until(*until))
	}
	e.response.Close(why, within)
}
