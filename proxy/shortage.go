package proxy

import (
	"errors"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/ws"
)

// A health check waits in the kernel's queue behind all other clients, and only a few of them are read at a time. So each gets little time.
const (
	// firstByteInShortage suffices at any distance, because the first bytes follow the TCP handshake at once.
	firstByteInShortage = 100 * time.Millisecond
	stepInShortage      = time.Second
)

// answerShortage responds with 503 to a connection that was accepted only because it may be a health check; see [budget.OnlyToAnswer]. It
// returns the refusal.
func (s *setup) answerShortage() error {
	short := &refusal{reason: reason.LocalLimit, status: http.StatusServiceUnavailable, err: budget.ErrUsedUp}
	s.hurry(stepInShortage)
	if _, err := s.stream.peek(firstByteInShortage, func(b []byte) bool { return len(b) > 0 }); err != nil {
		return short
	}
	if s.readProxyHeader() != nil || !s.isForwarder() && s.identify(nil) != nil || s.handshake() != nil {
		return short
	}
	s.stream.conn.SetReadDeadline(time.Now().Add(stepInShortage))
	_, _, err := ws.ReadRequest(s.stream.conn, ws.MaxUpgrade, s.settings.HealthPath)
	switch bad, refused := errors.AsType[*ws.RefusalError](err); {
	case err == ws.ErrHealthCheck:
		s.stream.send(ws.AppendHealth(nil, false))
		return &refusal{reason: reason.HealthCheck, status: short.status}
	case err == nil, refused && bad.Status != http.StatusBadRequest: // It speaks HTTP/1.1.
		s.stream.send(ws.AppendRefusal(nil, short.status, "the proxy is overloaded"))
	}
	return short
}
