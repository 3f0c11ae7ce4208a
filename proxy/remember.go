package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/relay"
)

// earlyEnd is how long a connection must last. If the endpoint closes it earlier, the client has failed to connect. The time includes
// mqttLinger, if the client does not close.
const earlyEnd = 5*time.Second + mqttLinger

// Refused returns the clients that were not served, the latest first.
func (l *Listener) Refused(f refused.Filter) []refused.Entry { return l.unserved.Find(f) }

// RestoreRefused adds the clients that the process before did not serve.
func (l *Listener) RestoreRefused(entries []refused.Entry) {
	for _, e := range entries {
		l.unserved.Add(e)
	}
}

// entry describes the client, which was not served.
func (c *conn) entry(reason string, x explanation) refused.Entry {
	e := refused.Entry{
		Time: time.Now(), Listener: c.listener.name, Protocol: string(c.protocol()), Address: c.from().Addr().WithZone(""),
		CommonName: c.commonName(), ServerName: c.serverName(), TLSVersion: c.tlsVersion.String(),
		Reason: reason, Error: x.what, Remedy: x.remedy,
	}
	if e.Protocol == string(Auto) {
		e.Protocol = ""
	}
	if !c.connect.assigned {
		connect := c.connect.unpack()
		e.ClientID, e.Username = connect.ClientID, connect.Username
	}
	return e
}

// rememberRefusal keeps why a connection was refused, and returns it as text. The setup has not ended.
func (c *conn) rememberRefusal(r *refusal) string {
	if r.reason == reasonHealthCheck || r.reason == reasonChallenge && r.err == nil {
		return ""
	}
	x := c.explain(r)
	e := c.entry(r.reason, x)
	e.CommonName = cmp.Or(r.commonName, e.CommonName)
	c.listener.unserved.Add(e)
	return x.String()
}

// rememberEnd keeps why a client was not served although its connection has reached an endpoint. It returns that as text, or "".
func (c *conn) rememberEnd(res relay.Result) string {
	endpoint := "upstream " + c.lease.Upstream() + ": " + c.lease.Addr()
	reason := string(res.Reason)
	var x explanation
	switch {
	case c.connackCode > 0:
		reason, x = reasonDeclined, explainCode(endpoint, c.connect.level, byte(c.connackCode))
	case res.Reason != relay.UpstreamClosed && res.Reason != relay.UpstreamReset:
		return ""
	case c.protocol() == TCP && res.FromUpstream == 0:
		x = explanation{endpoint + " closed the connection without an answer", "check that it expects what the client sends, and whether both sides use the PROXY protocol"}
	case c.protocol() == MQTT && time.Since(c.since()) < earlyEnd && !c.packets.ClientLeft():
		x = explanation{endpoint + " closed the connection soon after it had accepted the client", "see EMQX's log: another client may have the same client id"}
	default:
		return ""
	}
	c.listener.unserved.Add(c.entry(reason, x))
	return x.String()
}

// rememberRequest keeps why an HTTP request was not served, and returns it as text, or "".
func (c *conn) rememberRequest(r *accesslog.Record, err error) string {
	if r.Reason == "" || r.Status < http.StatusBadRequest {
		return ""
	}
	e := c.entry(r.Reason, explanation{})
	if r.ForwardedAddr.IsValid() {
		e.Address = r.ForwardedAddr.WithZone("")
	}
	x := explanation{what: fmt.Sprintf("%s %s%s: ", r.Method, r.Host, r.Path)}
	switch {
	case r.Reason == reasonDenied:
		x = explainDenied(c.listener.settings.Load(), e.Address)
	case r.Reason == reasonNoRoute:
		x.what, x.remedy = x.what+"no route is for this request, or one refuses it", remedyNoRoute
	case r.Reason == reasonClientGone:
		x.what, x.remedy = x.what+"the client closed the connection before the answer", "see upstream_header_time in the access log if the endpoint may be slow"
	case err == nil:
		x.what += (&refusal{reason: r.Reason}).text()
	default:
		for _, a := range r.Attempts {
			x.what += a.Addr + ": "
		}
		x.what, x.remedy = x.what+balancer.Describe(err), "see mqedge status"
	}
	e.Error, e.Remedy = x.what, x.remedy
	c.listener.unserved.Add(e)
	return x.String()
}
