package proxy

import (
	"errors"
	"net/http"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/ws"
)

// readWebSocket accepts the client's WebSocket upgrade, and reads the frames that contain CONNECT. mqedge answers the upgrade itself,
// because it needs CONNECT to pick an endpoint. readWebSocket also returns the frames that it has read, which the endpoint must get.
func (h *mqttHandler) readWebSocket(s *setup) (mqtt.Connect, []byte, error) {
	u, rest, err := readUpgrade(s)
	if err != nil {
		return mqtt.Connect{}, nil, err
	}
	if _, err := s.stream.write(u.AppendAccept(nil)); err != nil {
		return mqtt.Connect{}, nil, err
	}
	h.upgrade = &u
	connect, first, err := ws.ReadConnect(s.stream.conn, rest, s.settings.MaxConnectSize)
	// An unknown MQTT protocol level gets no close frame here, because setup.refuse first has to send a CONNACK.
	if _, unknown := errors.AsType[*mqtt.LevelError](err); err != nil && !unknown && !isGone(err) {
		s.stream.sendFinal(ws.AppendClose(nil, ws.CloseCode(err)))
	}
	return connect, first, err
}

// readUpgrade reads the client's HTTP request for a WebSocket, and also returns the bytes that followed the request. If the request is
// refused, or is a load balancer's health check, readUpgrade sends the response and returns an error.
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
	if r, ok := errors.AsType[*refusal](s.checkClientAddress(&u.Forwarded)); ok {
		if r.reason == reason.BadRequest {
			r.reason = reason.NotWebSocket
		}
		s.stream.sendFinal(ws.AppendRefusal(nil, r.status, r.text()))
		return u, nil, r
	}
	return u, rest, nil
}

// terminateWebSocket implements websocket.terminate: the endpoint gets plain MQTT instead of a WebSocket. The rest of the setup treats the
// client as a plain MQTT client, and a [ws.Terminator] removes and adds the frames.
func (h *mqttHandler) terminateWebSocket(s *setup) {
	s.client.protocolIndex = terminatedWebSocket
	h.upgrade = nil
	h.rewriters.Terminator = ws.NewTerminator()
	h.endpointConnect, _ = h.rewriters.Terminator.FromClient(nil, h.endpointConnect) // ws.ReadConnect has checked these frames.
}
