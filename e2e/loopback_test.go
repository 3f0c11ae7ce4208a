package e2e

import (
	"fmt"
	"net"
	"net/http"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestAnHTTPListenerDoesNotPassOnTheMQTTClientOfATunnelAsLocalhost(t *testing.T) {
	t.Parallel()
	l := must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	seen := make(chan string, 1)
	app := serveApplication(t, l, protocol{serve: func(_ *application, l net.Listener) {
		serveHandler(l, func(_ http.ResponseWriter, r *http.Request) { // It refuses upgrades, so mqedge could reuse any connection.
			seen <- ipOf(r.RemoteAddr) + " for " + r.Header.Get("X-Forwarded-For")
		})
	}})
	front := testport.ReserveAt(t, "127.0.0.1").String()
	e := newEdge(t, fmt.Sprintf("listeners: {web: {bind: %s, protocol: http, upstream: app}}\nupstreams: {app: {endpoints: %s}}\n",
		front, endpoints(app.Addr().String())))
	e.launch()
	e.awaitReady()

	tunnel := http.Header{"X-Forwarded-For": {"198.51.100.7"}}
	get := func() {
		request := must.Value(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+front, nil))(t)
		request.Header = tunnel
		must.Value(http.DefaultClient.Do(request))(t).Body.Close()
	}
	upgrade := func(header http.Header, subprotocol string) func() {
		return func() {
			_, response, err := (&websocket.Dialer{Subprotocols: []string{subprotocol}}).Dial("ws://"+front+"/mqtt", header)
			if response == nil {
				t.Fatal(err)
			}
			response.Body.Close()
		}
	}
	for _, step := range []struct {
		name string
		send func()
		want string
	}{
		{"a request", get, "127.0.0.1 for 127.0.0.1"},
		{"MQTT from the tunnel", upgrade(tunnel, "mqtt"), "127.0.0.2 for 127.0.0.2"},
		{"a request after it", get, "127.0.0.1 for 127.0.0.1"},
		{"MQTT from this host", upgrade(nil, "mqtt"), "127.0.0.1 for 127.0.0.1"},
		{"another WebSocket from the tunnel", upgrade(tunnel, "chat"), "127.0.0.1 for 127.0.0.2"},
	} {
		step.send()
		select {
		case got := <-seen:
			if got != step.want {
				t.Errorf("%s came from %s, want %s", step.name, got, step.want)
			}
		default:
			t.Fatalf("%s did not reach the endpoint", step.name)
		}
	}
}
