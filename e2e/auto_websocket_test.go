package e2e

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
)

// namedWebSocket starts an endpoint that greets its clients with its name.
func namedWebSocket(t *testing.T, name string) string {
	return greetingWebSocket(t, func(*http.Request) string { return name })
}

// webSocketPeer returns the name of the endpoint that a WebSocket reaches, or "refused".
func webSocketPeer(front, path, offer, clientID string) string {
	dialer := websocket.Dialer{Subprotocols: strings.Fields(offer), HandshakeTimeout: patience()}
	c, response, err := dialer.Dial("ws://"+front+path, nil)
	if response != nil {
		response.Body.Close()
	}
	if err != nil {
		return "refused"
	}
	defer c.Close()
	return greetingOf(c, clientID)
}

func TestRoutesOnOnePortTellMQTTFromOtherWebSockets(t *testing.T) {
	t.Parallel()
	type client struct{ path, offer, id, want string }
	for routes, clients := range map[string][]client{
		"{path: /app, upstream: app}, {protocol: http, refuse: true}, {upstream: emqx}": {
			{"/mqtt", "mqtt", "a", "emqx"}, {"/mqtt", "", "a", "emqx"}, {"/mqtt", "chat", "a", "refused"},
			{"/app", "chat", "a", "app"}, {"/app", "", "a", "app"}, {"/app", "mqtt", "a", "app"},
		},
		"{protocol: mqtt_ws, refuse: true}, {path: /, upstream: app}, {upstream: emqx}": {
			{"/", "chat", "a", "app"}, {"/", "", "a", "app"}, {"/", "mqtt", "a", "refused"}, {"/", "chat mqttv3.1", "a", "refused"},
		},
		"{protocol: http, upstream: app}, {upstream: emqx}":                                 {{"/", "mqtt", "a", "emqx"}, {"/", "", "a", "app"}, {"/", "chat", "a", "app"}},
		"{protocol: http, upstream: app}, {protocol: mqtt, upstream: emqx}, {refuse: true}": {{"/", "mqtt", "a", "app"}},
		"{client_id: gw-*, upstream: emqx}, {path: /app, upstream: app}, {refuse: true}": {
			{"/mqtt", "mqtt", "gw-1", "emqx"}, {"/mqtt", "", "gw-1", "emqx"}, {"/mqtt", "mqtt", "other", "refused"},
			{"/app", "", "gw-1", "app"}, {"/app", "mqtt", "gw-1", "emqx"},
		},
		"{client_id: stolen, refuse: true}, {protocol: mqtt_ws, path: /mqtt, upstream: emqx}, {protocol: http, upstream: app}": {
			{"/mqtt", "mqtt", "a", "emqx"}, {"/mqtt", "mqtt", "stolen", "refused"}, {"/mqtt", "", "stolen", "refused"}, {"/mqtt", "chat", "a", "app"},
		},
	} {
		t.Run(routes, func(t *testing.T) {
			t.Parallel()
			broker := namedWebSocket(t, "emqx")
			_, port, _ := net.SplitHostPort(broker)
			e := start(t, fmt.Sprintf("listeners: {front: {bind: 127.0.0.1:0, protocol: auto, routes: [%s]}}\n"+
				"upstreams: {app: {endpoints: %s}, emqx: {endpoints: %s, websocket_port: %s}}",
				routes, endpoints(namedWebSocket(t, "app")), endpoints(broker), port))
			for _, c := range clients {
				if got := webSocketPeer(e.addr("front"), c.path, c.offer, c.id); got != c.want {
					t.Errorf("%+v got %s", c, got)
				}
			}
		})
	}
}
