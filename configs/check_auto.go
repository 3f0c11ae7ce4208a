package configs

import (
	"fmt"
	"slices"
)

// protocolOf checks the protocol of a route.
func (c *checker) protocolOf(l *Listener, r *Route, path string) {
	at := path + ".protocol"
	switch {
	case c.failed(at):
	case l.Protocol != "auto":
		if r.Protocol != "" {
			c.errorf(at, "the listener only serves protocol %s: remove this key, or set the listener's protocol to auto", l.Protocol)
		}
	case r.Protocol == "grpc" && c.cfg.Upstreams[r.Upstream] != nil && c.cfg.Upstreams[r.Upstream].ExHook != nil:
		if !l.knowsCallers(r) {
			c.warnf(path, "anyone who can connect to this listener can call the hook servers: "+
				"list the addresses of the EMQX nodes in source, or set tls.client_auth to require")
		}
	}
}

// knowsCallers reports whether only known clients take a route.
func (l *Listener) knowsCallers(r *Route) bool {
	return len(r.Source) > 0 || r.SourceFile != "" || len(r.ClientCN) > 0 || r.ClientCNFile != "" ||
		len(l.Allow) > 0 || l.TLS != nil && l.TLS.ClientAuth == "require"
}

// auto checks that the routes of a listener lead clients of one kind to each upstream.
func (c *checker) auto(l *Listener, path string) {
	if l.Protocol != "auto" {
		return
	}
	protocols := l.Protocols()
	for i, r := range l.Routes {
		if p := protocols[r.Upstream]; r.Upstream != "" && (r.Protocol == "http" || p == "grpc") && r.Protocol != p {
			c.errorf(fmt.Sprintf("%s.routes[%d].upstream", path, i), "upstream %s also gets clients with protocol %s: "+
				"use a separate upstream for each protocol", r.Upstream, p)
		}
	}
	if p := protocols[l.Upstream]; p == "grpc" {
		c.errorf(path+".upstream", "upstream %s also gets clients with protocol %s: use a separate upstream for each protocol",
			l.Upstream, p)
	}
	c.webSocketsByName(l, protocols, path)
}

// webSocketsByName warns of a route that seems to be for MQTT over WebSocket, but counts as one for HTTP, after a route by name. mqedge has to
// choose between HTTP and MQTT before it knows the name, so only one of the two routes can get such clients.
func (c *checker) webSocketsByName(l *Listener, protocols map[string]string, path string) {
	paths := map[string]bool{} // that MQTT clients are known to use
	for i, r := range l.Routes {
		own := slices.Concat(r.Path, r.ExactPath)
		switch {
		case r.namesClients() && r.Protocol != "mqtt":
			for _, p := range append(own, "/mqtt") {
				paths[p] = true
			}
		case r.Protocol == "" && protocols[r.Upstream] == "http" && slices.ContainsFunc(own, func(p string) bool { return paths[p] }):
			c.warnf(fmt.Sprintf("%s.routes[%d]", path, i), "this route counts as one for HTTP, so it cannot share MQTT over WebSocket with the "+
				"earlier routes by client_id or username: add protocol: mqtt_ws if its endpoints are brokers, or else protocol: http")
		}
	}
}
