package configs

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestWebSocketTerminateIsRejectedOnOtherSystemsThanLinux(t *testing.T) {
	for system, rejected := range map[string]bool{"linux": false, "darwin": true, "freebsd": true} {
		if got := terminateObstacle("mqtt_ws", system); strings.Contains(got, "only on Linux") != rejected {
			t.Errorf("obstacle on %s = %q, want a rejection: %t", system, got, rejected)
		}
	}
}

func TestCheckWarnsOfWhatWebSocketTerminateChanges(t *testing.T) {
	const (
		proxied = "emqx: {send_proxy: v2, endpoints: [10.0.0.1:1883]}"
		web     = "web: {endpoints: [10.0.0.1:18083]}"
	)
	for name, c := range map[string]struct {
		listener, upstreams string
		want                []string // The keys with a warning.
	}{
		"an MQTT health check": {
			"protocol: mqtt_ws, upstream: emqx", "emqx: {send_proxy: v2, health: {active: {type: mqtt}}, endpoints: [10.0.0.1:1883]}", nil,
		},
		"no PROXY header": {"protocol: mqtt_ws, upstream: emqx", "emqx: {endpoints: [127.0.0.1:1883]}", nil},
		"changed requests": {
			"protocol: mqtt_ws, upstream: emqx, request_headers: {X-A: b}, " +
				"routes: [{path: /ws, strip_path: true, add_path: /mqtt, request_headers: {X-B: c}, upstream: emqx}]", proxied,
			[]string{"listeners.a.request_headers", "listeners.a.routes[0].add_path", "listeners.a.routes[0].request_headers", "listeners.a.routes[0].strip_path"},
		},
		"changed requests of HTTP": {
			"protocol: auto, upstream: emqx, request_headers: {X-A: b}, routes: [{path: /emqx, strip_path: true, upstream: web}]", proxied + ", " + web, nil,
		},
		"a WebSocket port": {
			"protocol: auto, upstream: emqx", "emqx: {send_proxy: v2, websocket_port: 9083, endpoints: [10.0.0.1:1883]}", []string{"upstreams.emqx.websocket_port"},
		},
		"a route that counts as one for HTTP": {
			"protocol: auto, routes: [{path: /mqtt, upstream: emqx}, {refuse: true}]", proxied, []string{"listeners.a.websocket.terminate"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "mqedge.yaml")
			write(t, file, []byte("listeners: {a: {bind: 0.0.0.0:8083, websocket: {terminate: true}, "+c.listener+"}}\nupstreams: {"+c.upstreams+"}\n"))
			_, problems := Load(file)
			var got []string
			for _, p := range problems {
				got = append(got, p.Path)
			}
			slices.Sort(got)
			if problems.Err() != nil || !slices.Equal(got, c.want) {
				t.Errorf("problems = %v, want warnings at %v", problems, c.want)
			}
		})
	}
}
