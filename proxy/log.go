package proxy

import (
	"cmp"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// pooledRecord is an access log record with space for one attempt to reach an endpoint, which is the usual number. A connection takes one
// from Listener.logRecords when it ends.
type pooledRecord struct {
	accesslog.Record
	attempt [1]accesslog.Attempt
}

// describe fills in the fields that do not depend on how the connection ended.
func (c *conn) describe(r *pooledRecord) {
	r.Time = time.Now()
	r.SessionTime = r.Time.Sub(c.acceptedAt())
	r.Listener, r.ID, r.Details = c.listener.name, c.id, c.client.extra.details
	r.RemoteAddr = c.client.peer()
	r.ProxyProtocolAddr, r.ProxyProtocolPort = c.client.extra.proxyHeaderAddr.Addr(), c.client.extra.proxyHeaderAddr.Port()
	if reported := c.client.extra.reported; reported != nil {
		r.ForwardedAddr = reported.client.Addr()
	}
	r.Attempts = append(r.attempt[:0], c.endpoint.earlier()...)
	if a := c.endpoint.attempt(); a.Addr != "" {
		r.Attempts = append(r.Attempts, a)
	}
	if t := c.client.tls(); t != nil {
		r.TLSProtocol, r.TLSCipher = t.versionName(), cipherName(t.cipher)
		r.ALPN, r.ClientVerified = t.alpn, t.verified
	}
	r.ClientCN, r.ServerName = c.client.commonName(), c.client.serverName()
	connect := c.client.connect.unpack()
	r.MQTTClientID, r.MQTTUsername = connect.ClientID, connect.Username
	if c.client.connect.assigned() {
		r.MQTTClientID = "" // The client sent an empty id, and the log does not show the assigned one.
	}
	r.MQTTVersion, r.MQTTKeepalive = connect.Version(), connect.KeepAlive
	r.ConnackCode = int(c.client.connackCode)
}

// logRequest writes the access log line for an HTTP request, or for a refused gRPC call. err has details for operators, and may be nil.
func (c *conn) logRequest(request accesslog.Record, err error) {
	r := pooledRecord{Record: request}
	c.describe(&r)
	r.SessionTime, r.Attempts, r.ForwardedAddr = request.SessionTime, request.Attempts, request.ForwardedAddr
	r.Error = c.recordFailedRequest(&request, err)
	c.listener.accessLog.Load().Log(&r.Record)
	if err == nil {
		return
	}
	c.listener.log.Debug("request not served", "client", c.client.realAddr(), "reason", request.Reason, "error", err)
	if reason.ForOperators(request.Reason) {
		text := withDetail(request.Reason, err.Error())
		c.listener.lastRefusal.Store(&text)
	}
}

// recordFailedRequest counts an HTTP request or gRPC call that was not served, and adds it to [Listener.Refused]. It returns the error
// text for the access log, or "" if the request has not failed.
func (c *conn) recordFailedRequest(r *accesslog.Record, err error) string {
	if r.Reason == "" || r.Reason == reason.HealthCheck || r.Status < http.StatusBadRequest {
		return ""
	}
	client := cmp.Or(r.ForwardedAddr, c.client.realAddr().Addr())
	x := refused.ExplainRequest(r, err, c.listener.settings.Load().refusalFacts(client))
	e := c.client.refusedEntry(c.listener.name, r.Reason, x, r.Attempts...)
	e.Address = client.WithZone("")
	c.listener.failedRequests.add(r.Reason)
	c.listener.refusedHistory.Add(e)
	return x.String()
}
