package proxy

import (
	"errors"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/ws"
)

// While memory or open files are exhausted, a listener with a health path still accepts a few connections at a time, so that a load
// balancer's health check gets a response. The check waits in the kernel's accept queue behind other clients. Those must be dealt with
// quickly, so the timeouts are short.
const (
	// shortageFirstByteTimeout is enough even for a distant client, whose first bytes directly follow its ACK of the TCP handshake.
	shortageFirstByteTimeout = 100 * time.Millisecond
	// shortageStepTimeout applies to each of the PROXY header, the TLS handshake and the request.
	shortageStepTimeout = time.Second
)

// answerShortage handles a connection that was accepted during a shortage ([budget.OnlyToAnswer]), instead of the normal [setup] steps. It
// responds to an HTTP/1.1 request with 503, and always returns a refusal.
func (s *setup) answerShortage() error {
	shortage := &refusal{reason: reason.LocalLimit, status: http.StatusServiceUnavailable, err: budget.ErrUsedUp}
	s.shortenTimeouts(shortageStepTimeout)
	if _, err := s.stream.peek(shortageFirstByteTimeout, func(b []byte) bool { return len(b) > 0 }); err != nil {
		return shortage
	}
	if s.readProxyHeader() != nil {
		return shortage
	}
	// Apply allow and deny, unless the peer is a load balancer that forwards other clients' requests.
	if !s.peerIsForwarder() && s.checkClientAddress(noForwardedFields) != nil {
		return shortage
	}
	if s.handshake() != nil {
		return shortage
	}
	s.stream.conn.SetReadDeadline(time.Now().Add(shortageStepTimeout))
	// The reader for WebSocket upgrades also recognises health checks.
	_, _, err := ws.ReadRequest(s.stream.conn, ws.MaxUpgrade, s.settings.HealthPath)
	switch notUpgrade, refused := errors.AsType[*ws.RefusalError](err); {
	case err == ws.ErrHealthCheck:
		const ready = false
		s.stream.send(ws.AppendHealth(nil, ready))
		return &refusal{reason: reason.HealthCheck, status: shortage.status}
	case err == nil, refused && notUpgrade.Status != http.StatusBadRequest: // The client has sent some other valid HTTP/1.1 request.
		s.stream.send(ws.AppendRefusal(nil, shortage.status, "the proxy is overloaded"))
	}
	return shortage
}
