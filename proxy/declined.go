package proxy

import (
	"net/http"
	"strings"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// countDeclined counts a connection that has relayed an endpoint's refusal to the client, and returns its status for the access log.
//
// A refusal that every endpoint would repeat, such as that of a wrong password, goes to the counter of closed connections. Alerts take
// upstream_declined in mqedge_connections_refused_total for an outage, and one misconfigured device must not page anybody.
// [Listener.Stats] reports both kinds as refused.
func (c *conn) countDeclined() (status int) {
	l, d := c.listener, reach.Declined{Level: c.connect.level, Code: byte(c.connackCode)}
	text := reason.UpstreamDeclined + ": " + c.lease.Addr() + ": " + d.Error()
	l.lastRefusal.Store(&text)
	l.countCode(&d)
	if mqtt.Retryable(d.Level, d.Code) {
		l.refused.add(reason.UpstreamDeclined)
		return http.StatusBadGateway
	}
	l.closed.add(reason.UpstreamDeclined)
	return http.StatusForbidden
}

// countCode counts a refusal by the name of its code. That is in lower case, because MQTT 3.1.1 and MQTT 5 capitalise the same names differently.
func (l *Listener) countCode(d *reach.Declined) {
	l.declined.add(strings.ToLower(refused.ConnackName(d.Level, d.Code)))
}
