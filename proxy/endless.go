package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// endlessResponse implements [served.Conn] for one response of an HTTP connection. Only drains, failed endpoints, kicks and a shutdown evict it.
type endlessResponse struct {
	served.Immovable
	requests *requests
	response *web.Endless
}

func (e *endlessResponse) Info() served.Info {
	info := served.Info{
		State: served.Open, Listener: e.requests.conn.listener.name, Since: e.response.Since,
		Upstream: e.response.Upstream, Endpoint: e.response.Endpoint, Key: e.requests.conn.client.identity(),
	}
	if e.response.Closing() {
		info.State = served.Closing
	}
	return info
}

// Traits has the address of a client behind a load balancer, whose connection must stay open for the others.
func (e *endlessResponse) Traits() group.Client {
	address, _ := e.requests.named(e.response.Request)
	return group.Client{Address: address}
}

func (e *endlessResponse) Destination() (upstream string, routedByShare bool) {
	return e.requests.upstreamFor(e.requests.conn.listener.nextSettings(), e.response.Request), false
}

func (e *endlessResponse) Misplaced() bool { return false }

// Revoked is false, because the response ends with its connection.
func (e *endlessResponse) Revoked() bool { return false }

func (e *endlessResponse) Close(why string, within time.Duration) {
	if until := e.requests.conn.listener.responsesUntil.Load(); until != nil && why == reason.Shutdown {
		within = max(within, time.Until(*until))
	}
	e.response.Close(why, within)
}
