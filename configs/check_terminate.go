package configs

import (
	"fmt"
	"runtime"
	"slices"
)

// checkTerminate checks a listener with websocket.terminate. path is that of the listener.
func (c *checker) checkTerminate(l *Listener, path string) {
	if !l.WebSocket.Terminate || c.failed(path+".protocol") {
		return
	}
	key := path + ".websocket.terminate"
	if obstacle := terminateObstacle(l.Protocol, runtime.GOOS); obstacle != "" {
		c.errorf(key, "%s", obstacle)
		return
	}
	if len(l.webSocketBrokers()) == 0 && l.Protocol == "auto" {
		c.warnf(key, "has no effect, because no route leads MQTT over WebSocket to a broker: "+
			"add protocol: mqtt_ws to the route of those clients, or remove this key")
		return
	}
	c.checkUnsentRequests(l, path)
}

// terminateObstacle returns why a listener with a protocol cannot have websocket.terminate on an operating system, with the remedy, or "".
func terminateObstacle(protocol, system string) string {
	switch {
	case protocol == "http":
		return "a listener with protocol http passes WebSockets on without reading MQTT in them: " +
			"set protocol to auto, which serves both HTTP and MQTT over WebSocket, or remove this key"
	case protocol != "mqtt_ws" && protocol != "auto":
		return fmt.Sprintf("protocol %s does not read MQTT over WebSocket: set protocol to mqtt_ws or auto, or remove this key", protocol)
	case system != "linux": // Only the event loops of the relay can change a connection's bytes.
		return "mqedge can terminate WebSocket only on Linux: remove this key, and use EMQX's WebSocket ports as the endpoints"
	}
	return ""
}

// checkUnsentRequests warns of the keys that change a request which, with websocket.terminate, no endpoint gets.
func (c *checker) checkUnsentRequests(l *Listener, path string) {
	const noEffect = "has no effect with websocket.terminate, because the endpoints get plain MQTT without an HTTP request: remove one of the two keys"
	protocols := l.Protocols()
	forwardsRequests := slices.ContainsFunc(l.Upstreams(), func(name string) bool { return sendsRequests(protocols[name]) })
	if len(l.RequestHeaders) > 0 && !forwardsRequests {
		c.warnf(path+".request_headers", noEffect)
	}
	for i := range l.Routes {
		r := &l.Routes[i]
		for _, key := range r.rewritingKeys() {
			if at := fmt.Sprintf("%s.routes[%d].%s", path, i, key); protocols[r.Upstream] == "mqtt" && !c.failed(at) {
				c.warnf(at, noEffect)
			}
		}
	}
}

// checkWebSocketPort warns of a websocket_port at which no client arrives, because each listener that would use it has websocket.terminate.
func (c *checker) checkWebSocketPort(upstream, path string) {
	if c.cfg.Upstreams[upstream].WebSocketPort == c.defaultUpstream.WebSocketPort {
		return
	}
	terminated := false
	for _, name := range c.listenersOf[upstream] {
		l := c.cfg.Listeners[name]
		if l.Protocol != "auto" || !slices.Contains(l.webSocketBrokers(), upstream) {
			continue
		}
		if !l.WebSocket.Terminate {
			return
		}
		terminated = true
	}
	if terminated {
		c.warnf(path+".websocket_port", "has no effect with websocket.terminate, which sends WebSocket clients to the endpoints' own ports: "+
			"remove one of the two keys")
	}
}

// webSocketBrokers returns the upstreams that get the listener's clients of MQTT over WebSocket as plain MQTT, if it has websocket.terminate.
func (l *Listener) webSocketBrokers() []string {
	protocols := l.Protocols()
	reached := map[string]bool{l.Upstream: true}
	for i := range l.Routes {
		if r := &l.Routes[i]; r.Protocol == "" || r.Protocol == "mqtt_ws" {
			reached[r.Upstream] = true
		}
	}
	return slices.DeleteFunc(l.Upstreams(), func(name string) bool { return !reached[name] || protocols[name] != "mqtt" })
}
