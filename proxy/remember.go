package proxy

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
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
func (c *conn) entry(why string, x refused.Explanation) refused.Entry {
	e := refused.Entry{
		Time: time.Now(), Listener: c.listener.name, Protocol: string(c.protocol().name), Address: c.from().Addr().WithZone(""),
		CommonName: c.commonName(), ServerName: c.serverName(), TLSVersion: c.tlsVersion.String(),
		Reason: why, Error: x.What, Remedy: x.Remedy,
	}
	if e.Protocol == string(Auto) {
		e.Protocol = ""
	}
	e.ClientID, e.Username = c.connect.chosenID(), c.connect.unpack().Username
	return e
}

// rememberRefusal keeps why a connection was refused, and returns it as text. The setup has not ended.
func (c *conn) rememberRefusal(r *refusal) string {
	if r.reason == reason.HealthCheck || r.reason == reason.Challenge && r.err == nil {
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
	if failure, ok := errors.AsType[livemove.Error](res.Err); ok {
		return failure.Error()
	}
	endpoint := "upstream " + c.lease.Upstream() + ": " + c.lease.Addr()
	why := string(res.Reason)
	var x refused.Explanation
	switch {
	case c.connackCode > 0:
		why, x = reason.UpstreamDeclined, refused.ExplainConnack(endpoint, c.connect.level, byte(c.connackCode))
	case res.Reason != relay.UpstreamClosed && res.Reason != relay.UpstreamReset:
		return ""
	case c.protocol().opaque && res.FromUpstream == 0:
		x = refused.Explanation{What: endpoint + " closed the connection without an answer", Remedy: "check that the endpoint speaks the client's protocol, and that it and send_proxy agree about the PROXY protocol"}
	case c.protocol().name == MQTT && time.Since(c.since()) < earlyEnd && !c.packets.ClientLeft():
		x = refused.Explanation{What: endpoint + " closed the connection soon after it had accepted the client", Remedy: "another client may have the same client id: see mqedge reconnects and EMQX's log"}
	default:
		return ""
	}
	if c.connackCode <= 0 {
		c.listener.closedEarly.Add(1)
	}
	c.listener.unserved.Add(c.entry(why, x))
	return x.String()
}

// rememberRequest keeps why an HTTP request or a gRPC call was not served, and returns it as text, or "".
func (c *conn) rememberRequest(r *accesslog.Record, err error) string {
	if r.Reason == "" || r.Reason == reason.HealthCheck || r.Status < http.StatusBadRequest {
		return ""
	}
	client := cmp.Or(r.ForwardedAddr, c.from().Addr())
	x := refused.ExplainRequest(r, err, c.listener.settings.Load().facts(client))
	e := c.entry(r.Reason, x)
	e.Address = client.WithZone("")
	c.listener.failedRequests.add(r.Reason)
	c.listener.unserved.Add(e)
	return x.String()
}

// explain explains a refusal. The setup has not ended.
func (c *conn) explain(r *refusal) refused.Explanation {
	if r.reason == reason.NoEndpoint {
		return refused.Explanation{What: "upstream " + c.setup.route.Name + " has no endpoint that accepts new clients", Remedy: "run mqedge status to see why"}
	}
	if e, tried := errors.AsType[*reach.Error](r.err); tried && r.reason != reason.LocalLimit { // whose error has a remedy
		return e.Explain()
	}
	s, t := c.setup.settings, c.tls()
	f := s.facts(c.from().Addr())
	if t != nil {
		f.TLSVersion = t.version
	}
	switch {
	case errors.Is(r.err, reach.ErrClientLeft), errors.Is(r.err, reach.ErrClientSilent), errors.Is(r.err, errLeftQueue):
		f.Progress = refused.Waiting
	case c.connect.level != 0:
		f.Progress = refused.SentConnect
	case s.TLS != nil && t != nil && !t.complete():
		f.Progress = refused.InHandshake
	case c.received > 0 && (s.TLS == nil || t != nil):
		f.Progress = refused.InFirstPacket
	}
	return refused.Explain(r.reason, r.err, f)
}

func (s *Settings) facts(client netip.Addr) refused.Facts {
	return refused.Facts{InDeny: s.Deny != nil && s.Deny.Match(client), MaxConnections: s.MaxConnections, MaxConnectionsPerIP: s.MaxConnectionsPerIP}
}
