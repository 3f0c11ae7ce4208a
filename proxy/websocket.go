package proxy

import (
	"errors"
	"net/http"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/ws"
)

// readWebSocket accepts the client's upgrade, so that it can read CONNECT before an endpoint is picked. It also returns all bytes that are to
// be forwarded.
func (h *mqttHandler) readWebSocket(s *setup) (mqtt.Connect, []byte, error) {
	u, rest, err := readUpgrade(s)
	if err != nil {
		return mqtt.Connect{}, nil, err
	}
	if _, err := s.stream.conn.Write(u.AppendAccept(nil)); err != nil {
		return mqtt.Connect{}, nil, err
	}
	h.upgrade = &u
	connect, first, err := ws.ReadConnect(s.stream.conn, rest, s.settings.MaxConnectSize)
	if _, unknown := errors.AsType[*mqtt.LevelError](err); err != nil && !unknown && !isGone(err) { // refuse answers an unknown level
		s.stream.sendFinal(ws.AppendClose(nil, ws.CloseCode(err)))
	}
	return connect, first, err
}

// readUpgrade reads the client's request for a WebSocket, and returns the bytes after it. It answers a request that is
// refused, and a load balancer's health check.
func readUpgrade(s *setup) (ws.Upgrade, []byte, error) {
	u, rest, err := ws.ReadRequest(s.stream.conn, ws.MaxUpgrade, s.settings.HealthPath)
	if err == ws.ErrHealthCheck {
		status, ready := http.StatusOK, s.settings.Ready()
		if !ready {
			status = http.StatusServiceUnavailable
		}
		s.stream.sendFinal(ws.AppendHealth(nil, ready))
		return u, nil, &refusal{reason: reason.HealthCheck, status: status}
	}
	if bad, ok := errors.AsType[*ws.RefusalError](err); ok {
		s.stream.sendFinal(ws.AppendRefusal(nil, bad.Status, bad.Error()))
	}
	if err != nil {
		return u, nil, err
	}
	if r, ok := errors.AsType[*refusal](s.identify(&u.Forwarded)); ok {
		if r.reason == reason.BadRequest {
			r.reason = reason.NotWebSocket
		}
		s.stream.sendFinal(ws.AppendRefusal(nil, r.status, r.text()))
		return u, nil, r
	}
	return u, rest, nil
}

// terminateWebSocket makes the rest of the setup treat the client like one of plain MQTT, whose bytes pass through a terminator.
func (h *mqttHandler) terminateWebSocket(s *setup) {
	s.client.protocolIndex = terminatedWebSocket
	h.upgrade = nil
	h.rewriters.Terminator = ws.NewTerminator()
	h.first, _ = h.rewriters.Terminator.FromClient(nil, h.first) // ws.ReadConnect has checked these frames.
}
