package access

import "strings"

// mqttPath is the only path at which EMQX serves MQTT over WebSocket by default.
const mqttPath = "/mqtt"

// servesPath reports whether a client may ask for its path. That is always so, except for MQTT over a WebSocket that mqedge terminates.
//
// EMQX refuses every path but /mqtt, and routes rely on that. With `{path: /mqtt, source: 10.0.0.0/8, …}`, `{path: /mqtt, refuse: true}` and
// an upstream for all other clients, anybody could get in by asking for /x once EMQX no longer sees the path. So another path needs a route
// that names it. The client must meet that route's other conditions too, or a path that is meant for a few clients would admit everybody.
//
// The result only makes the path as good as /mqtt. The routes still decide in their order, and may refuse the client.
func (p *Policy[U]) servesPath(c *Client, r *Request) bool {
	// Before CONNECT the question is only whether the client speaks MQTT, and a route that names its path may need its client id.
	if !p.TerminateWebSocket || r.Protocol != "mqtt_ws" || r.BeforeConnect {
		return true
	}
	path, _, _ := strings.Cut(r.Target, "?")
	if strings.TrimSuffix(path, "/") == mqttPath { // EMQX ignores a slash at the end.
		return true
	}
	return p.Routes != nil && p.Routes.namePath(c, r)
}

// namePath reports whether a route with an upstream has a condition on the path, and the client meets all conditions of that route.
func (r *Routes[U]) namePath(client *Client, request *Request) bool {
	c := client.describe(request)
	c.Host, _ = hostOf(request.Host)          // An ambiguous host is empty, and meets no condition.
	c.Path, _, _ = readingsOf(request.Target) // So is an ambiguous path.
	return r.Table.NamesPath(&c, func(rule int) bool { return r.Choices[rule].Upstream != "" })
}
