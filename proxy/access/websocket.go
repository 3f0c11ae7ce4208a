package access

import "strings"

// mqttPath is the only path at which EMQX serves MQTT over WebSocket by default.
const mqttPath = "/mqtt"

// servesPath reports whether a client may ask for its path. That is always so, except for MQTT over a WebSocket that mqedge terminates.
//
// EMQX refuses every path but /mqtt, and routes rely on that. For example, they may refuse /mqtt outside 10.0.0.0/8, and pass all other
// paths on. If mqedge terminates the WebSocket, EMQX no longer sees the path, so anybody could get in by asking for /x. Therefore any path
// but /mqtt needs a route that names it.
//
// A result of true does not admit the client. The routes still decide in their order, and may refuse the client.
func (p *Policy[U]) servesPath(c *Client, r *Request) bool {
	// Before CONNECT the question is only whether the client speaks MQTT, and a route that names its path may need its client id.
	if !p.TerminateWebSocket || r.Protocol != "mqtt_ws" || r.BeforeConnect {
		return true
	}
	path, _, _ := strings.Cut(r.Target, "?")
	if strings.TrimSuffix(path, "/") == mqttPath { // EMQX ignores a slash at the end.
		return true
	}
	return p.Routes != nil && p.Routes.hasRouteForPath(c, r)
}

// hasRouteForPath reports whether a route with an upstream names the client's path. The client must match the route's other conditions
// too, or a path that is meant for a few clients would admit everybody.
//
// A route such as `path: /` also covers /mqtt. It does not count if an earlier route refuses the client at /mqtt.
func (r *Routes[U]) hasRouteForPath(client *Client, request *Request) bool {
	atOwnPath := client.routeClient(request)
	atOwnPath.Host, _ = hostOf(request.Host)                 // An ambiguous host is empty, and matches no condition.
	atOwnPath.Path, _, _ = interpretationsOf(request.Target) // The same holds for an ambiguous path.
	atMQTT := atOwnPath
	atMQTT.Path = mqttPath
	refusedAtMQTT := r.Choices[r.find(&atMQTT, false)].refuses()
	for rule := range len(r.Choices) - 1 { // The last choice is for clients that match no rule.
		namesPath := r.Choices[rule].Upstream != "" && r.Table.MeetsByPath(rule, &atOwnPath)
		bypassesRefusal := refusedAtMQTT && r.Table.MeetsByPath(rule, &atMQTT)
		if namesPath && !bypassesRefusal {
			return true
		}
	}
	return false
}
