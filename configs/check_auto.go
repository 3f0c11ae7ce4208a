package configs

import (
	"fmt"
	"slices"
)

// checkRouteProtocol checks a route's protocol key. Only a listener with protocol auto, which detects each client's protocol, allows it.
func (c *checker) checkRouteProtocol(l *Listener, r *Route, path string) {
	at := path + ".protocol"
	switch {
	case c.failed(at):
	case l.Protocol != "auto":
		if r.Protocol != "" {
			c.errorf(at, "the listener only serves protocol %s: remove this key, or set the listener's protocol to auto", l.Protocol)
		}
	case r.Protocol == "grpc" && c.cfg.Upstreams[r.Upstream] != nil && c.cfg.Upstreams[r.Upstream].ExHook != nil:
		if !l.restrictsCallers(r) {
			c.warnf(path, "anyone who can connect to this listener can call the hook servers: "+
				"list the addresses of the EMQX nodes in source, or set tls.client_auth to require")
		}
	}
}

// restrictsCallers reports whether a client needs a listed address or a certificate to take the route.
func (l *Listener) restrictsCallers(r *Route) bool {
	return len(r.Source) > 0 || r.SourceFile != "" || len(r.ClientCN) > 0 || r.ClientCNFile != "" ||
		len(l.Allow) > 0 || l.AllowFile != "" || l.TLS != nil && l.TLS.ClientAuth == "require"
}

// checkAutoListener checks that a listener with protocol auto sends no incompatible protocols to one upstream. MQTT and MQTT over
// WebSocket may share an upstream, but routes with protocol http or grpc need their own.
func (c *checker) checkAutoListener(l *Listener, path string) {
	if l.Protocol != "auto" {
		return
	}
	// An upstream that gets several protocols is listed with one: grpc wins over all others, and http loses.
	protocols := l.Protocols()
	for i, r := range l.Routes {
		upstreamProtocol := protocols[r.Upstream]
		mixesHTTP := r.Protocol == "http" && upstreamProtocol != "http"
		mixesGRPC := upstreamProtocol == "grpc" && r.Protocol != "grpc"
		if r.Upstream != "" && (mixesHTTP || mixesGRPC) {
			c.errorf(fmt.Sprintf("%s.routes[%d].upstream", path, i), "upstream %s also gets clients with protocol %s: "+
				"use a separate upstream for each protocol", r.Upstream, upstreamProtocol)
		}
	}
	if p := protocols[l.Upstream]; p == "grpc" {
		c.errorf(path+".upstream", "upstream %s also gets clients with protocol %s: use a separate upstream for each protocol",
			l.Upstream, p)
	}
	c.checkWebSocketRoutes(l, protocols, path)
}

// checkWebSocketRoutes warns of a route such as {path: /mqtt} that follows a route on client_id or username. It looks like a fallback for
// MQTT over WebSocket, but a route with only a path defaults to HTTP. mqedge chooses between HTTP and MQTT before it reads CONNECT, so a
// client whose id does not match cannot fall back to that route.
func (c *checker) checkWebSocketRoutes(l *Listener, protocols map[string]string, path string) {
	mqttPaths := map[string]bool{}
	for i, r := range l.Routes {
		routePaths := slices.Concat(r.Path, r.ExactPath)
		switch {
		case r.matchesOnClientIDOrUsername() && r.Protocol != "mqtt":
			for _, p := range append(routePaths, "/mqtt") {
				mqttPaths[p] = true
			}
		case r.Protocol == "" && protocols[r.Upstream] == "http" && slices.ContainsFunc(routePaths, func(p string) bool { return mqttPaths[p] }):
			c.warnf(fmt.Sprintf("%s.routes[%d]", path, i), "this route counts as one for HTTP, so it cannot share MQTT over WebSocket with the "+
				"earlier routes by client_id or username: add protocol: mqtt_ws if its endpoints are brokers, or else protocol: http")
		}
	}
}
