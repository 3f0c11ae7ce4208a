package access

import "strings"

// mqttPath is the only path at which EMQX serves MQTT over WebSocket by default.
const mqttPath = "/mqtt"

// servesPath reports whether the URL path of a request is acceptable. It only restricts MQTT over a WebSocket that mqedge terminates.
//
// EMQX refuses every path but /mqtt, and routes rely on that. For example, they may refuse /mqtt to external clients, and pass all other
// paths on. If mqedge terminates (unwraps) the WebSocket, EMQX no longer sees the path, so anybody could get in by asking for /x. Therefore
// any path but /mqtt needs a route that names it.
//
// A result of true does not admit the client. The routes still decide in their order, and may refuse the client.
func (p *Policy[U]) servesPath(c *Client, r *Request) bool {
	// A route may depend on the client id. So the path is checked only once CONNECT has arrived.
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
// too. Otherwise a path that is meant for a few clients would admit everybody.
//
// A broad route such as `path: /` also matches /mqtt. Such a route is ignored if the client would be refused at /mqtt, because the client
// could otherwise get around the refusal by asking for /x.
func (r *Routes[U]) hasRouteForPath(client *Client, request *Request) bool {
	atRequestedPath := client.valuesForRouting(request)
	atRequestedPath.Host, _ = hostOf(request.Host)                 // An ambiguous host is empty, and matches no condition.
	atRequestedPath.Path, _, _ = interpretationsOf(request.Target) // The normalised path, or "" after an error.
	atMQTT := atRequestedPath
	atMQTT.Path = mqttPath
	refusedAtMQTT := r.Choices[r.find(&atMQTT)].refuses()
	for i := range len(r.Choices) - 1 { // The last choice has no rule.
		// MeetsByPath is true if the route has a path condition, and the client meets all its conditions.
		namesPath := r.Choices[i].hasUpstream() && r.Table.MeetsByPath(i, &atRequestedPath)
		bypassesRefusal := refusedAtMQTT && r.Table.MeetsByPath(i, &atMQTT)
		if namesPath && !bypassesRefusal {
			return true
		}
	}
	return false
}
