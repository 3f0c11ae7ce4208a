package proxy

import (
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// endlessResponse implements [served.Conn] for one response of an HTTP connection. Only drains, failed endpoints and a shutdown move it.
type endlessResponse struct {
	served.Immovable
	conn     *conn
	web      *web.Conn
	response *web.Endless
}

// endlessResponses returns nil unless the connection carries HTTP requests.
func (c *conn) endlessResponses() (all []served.Conn) {
	if w := c.webConn(); w != nil {
		for _, response := range w.Endless() {
			all = append(all, &endlessResponse{conn: c, web: w, response: response})
		}
	}
	return all
}

func (e *endlessResponse) Info() served.Info {
	info := served.Info{
		State: served.Open, Listener: e.conn.listener.name, Since: e.response.Since,
		Upstream: e.response.Upstream, Endpoint: e.response.Endpoint, Key: e.conn.identity(),
	}
	if e.response.Closing() {
		info.State = served.Closing
	}
	return info
}

func (e *endlessResponse) Destination() (upstream string, byShare bool) {
	return destinationOf(e.web, e.response.Request), false
}

func (e *endlessResponse) Misplaced() bool { return false }

// Revoked is false, because the response ends with its connection.
func (e *endlessResponse) Revoked() bool { return false }

func (e *endlessResponse) Close(why string, within time.Duration) { e.response.Close(why, within) }

// webConn returns nil unless the HTTP server has the connection.
func (c *conn) webConn() *web.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	w, _ := c.pair.(*web.Conn)
	return w
}

// destinationOf returns the upstream that would get a request of the connection now, or "" if none would.
func destinationOf(w *web.Conn, r *http.Request) string {
	c := w.Owner().(*requests)
	s := c.listener.nextSettings()
	if s == nil {
		return ""
	}
	d, err := s.Decide(&c.peer, requestOf(s.protocolOf(r), r))
	if to := d.Upstream(); err == nil && to != nil && to.Requests != nil && !s.RedirectHTTPS {
		return to.Name
	}
	return ""
}
