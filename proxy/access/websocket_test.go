package access

import (
	"errors"
	"testing"

	"github.com/mqedge/mqedge/proxy/route"
)

// terminatingPolicy has websocket.terminate, routes that restrict /mqtt and name two other paths, and an upstream for all other clients.
func terminatingPolicy() *Policy[string] {
	upstream := new("emqx")
	admit, refuse := Choice[string]{Upstream: "emqx", Route: upstream}, Choice[string]{}
	rules := []route.Rule{
		{ClientID: route.NewPatterns([]string{"canary"})},
		{Path: route.NewPatterns([]string{"/mqtt"}), ClientID: route.NewPatterns([]string{"guest"})},
		{Path: route.NewPatterns([]string{"/closed"})},
		{Path: route.NewPatterns([]string{"/admin"}), ClientID: route.NewPatterns([]string{"admin"})},
		{Path: route.NewPatterns(route.PathPatterns([]string{"/ws"}))},
	}
	return &Policy[string]{
		TerminateWebSocket: true,
		Routes:             &Routes[string]{Table: route.NewTable(rules), Choices: []Choice[string]{admit, refuse, refuse, admit, admit, admit}},
	}
}

func TestATerminatedWebSocketNeedsTheMQTTPathOrOneThatARouteNames(t *testing.T) {
	for _, c := range []struct {
		clientID, target string
		want             error
	}{
		{"device", "/mqtt", nil},
		{"device", "/mqtt/", nil},
		{"device", "/mqtt?token=1", nil},
		{"device", "/ws", nil},
		{"device", "/ws/below", nil},
		{"admin", "/admin", nil},
		{"canary", "/ws", nil}, // An earlier route takes the client, but a later one names its path.

		{"guest", "/mqtt", ErrNoRoute},
		{"guest", "/mqtt/", ErrNoRoute},
		{"guest", "/x", ErrUnknownPath},
		{"guest", "/", ErrUnknownPath},
		{"guest", "/MQTT", ErrUnknownPath},
		{"guest", "/mqtt/x", ErrUnknownPath},
		{"guest", "/ws/../x", ErrUnknownPath},
		{"guest", "/admin", ErrUnknownPath},   // The route that names this path is for another client.
		{"canary", "/closed", ErrUnknownPath}, // A route that refuses a path does not open it to the clients of earlier routes.
	} {
		d, err := terminatingPolicy().Decide(new(Peer), &Request{Protocol: "mqtt_ws", Target: c.target, ClientID: c.clientID})
		if !errors.Is(err, c.want) || (d.Upstream() != nil) != (c.want == nil) {
			t.Errorf("%s at %s: error = %v with upstream %v, want %v", c.clientID, c.target, err, d.Upstream(), c.want)
		}
	}
}

func TestAWiderRouteIsNoWayAroundARefusalAtTheMQTTPath(t *testing.T) {
	admit, refuse := Choice[string]{Upstream: "emqx", Route: new("emqx")}, Choice[string]{}
	for _, wider := range []string{"/", "/mqtt"} {
		rules := []route.Rule{
			{Path: route.NewPatterns([]string{"/mqtt"}), ClientID: route.NewPatterns([]string{"guest"})},
			{Path: route.NewPatterns(route.PathPatterns([]string{wider}))},
		}
		p := &Policy[string]{TerminateWebSocket: true, Routes: &Routes[string]{Table: route.NewTable(rules), Choices: []Choice[string]{refuse, admit, refuse}}}
		for clientID, want := range map[string]error{"guest": ErrUnknownPath, "device": nil} {
			if _, err := p.Decide(new(Peer), &Request{Protocol: "mqtt_ws", Target: "/mqtt/x", ClientID: clientID}); !errors.Is(err, want) {
				t.Errorf("%s behind a route for %s: error = %v, want %v", clientID, wider, err, want)
			}
		}
	}
}

func TestThePathIsCheckedOnlyIfNoEndpointSeesIt(t *testing.T) {
	for _, c := range []struct {
		terminate bool
		protocol  string
		want      error
	}{{true, "mqtt_ws", ErrUnknownPath}, {true, "http", nil}, {false, "mqtt_ws", nil}} {
		p := &Policy[string]{TerminateWebSocket: c.terminate}
		if _, err := p.Decide(new(Peer), &Request{Protocol: c.protocol, Target: "/x"}); !errors.Is(err, c.want) {
			t.Errorf("protocol %s with terminate %t: error = %v, want %v", c.protocol, c.terminate, err, c.want)
		}
	}
}
