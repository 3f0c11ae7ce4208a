package proxy

import (
	"errors"
	"net/http"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/ws"
)

// webSocketFraming is MQTT over WebSocket (MQTT 5.0 section 6). mqedge accepts the upgrade itself, so that it can read CONNECT
// before it picks an endpoint.
type webSocketFraming struct{}

func (webSocketFraming) readConnect(c *conn) (mqtt.Connect, []byte, error) {
	client := c.setup.client
	u, rest, err := c.readUpgrade()
	if err != nil {
		return mqtt.Connect{}, nil, err
	}
	if _, err := client.Write(u.AppendAccept(nil)); err != nil {
		return mqtt.Connect{}, nil, err
	}
	c.setup.upgrade = &u
	connect, first, err := ws.ReadConnect(client, rest, c.setup.settings.MaxConnectSize)
	if _, unknown := errors.AsType[*mqtt.LevelError](err); err != nil && !unknown && !isGone(err) { // refuse answers an unknown level
		c.sendFinal(ws.AppendClose(nil, ws.CloseCode(err)))
	}
	return connect, first, err
}

func (webSocketFraming) split(received []byte, size int) (connect, held []byte) {
	return ws.Split(received, size)
}

func (webSocketFraming) nextByte(held []byte) (byte, bool) { return ws.NextByte(held) }

func (webSocketFraming) newFollower(*conn) follower { return new(ws.Follower) }

func (webSocketFraming) packets(b []byte, ofClient bool) []byte {
	payload, _, _ := ws.NewDecoder(ofClient).Decode(b)
	return payload
}

func (webSocketFraming) frameLast(packet []byte, closeCode uint16) []byte {
	if packet != nil {
		packet = ws.AppendFrame(nil, packet)
	}
	return ws.AppendClose(packet, closeCode)
}

// readUpgrade reads the client's request for a WebSocket, and returns the bytes after it. It answers a request that is
// refused, and a load balancer's health check.
func (c *conn) readUpgrade() (ws.Upgrade, []byte, error) {
	s := c.setup.settings
	u, rest, err := ws.ReadRequest(c.setup.client, ws.MaxUpgrade, s.HealthPath)
	if err == ws.ErrHealthCheck {
		status, ready := http.StatusOK, s.Ready()
		if !ready {
			status = http.StatusServiceUnavailable
		}
		c.sendFinal(ws.AppendHealth(nil, ready))
		return u, nil, &refusal{reason: reason.HealthCheck, status: status}
	}
	if bad, ok := errors.AsType[*ws.RefusalError](err); ok {
		c.sendFinal(ws.AppendRefusal(nil, bad.Status, bad.Error()))
	}
	if err != nil {
		return u, nil, err
	}
	if r, ok := errors.AsType[*refusal](c.identify(&u.Forwarded)); ok {
		if r.reason == reason.BadRequest {
			r.reason = reason.NotWebSocket
		}
		c.sendFinal(ws.AppendRefusal(nil, r.status, r.text()))
		return u, nil, r
	}
	return u, rest, nil
}
