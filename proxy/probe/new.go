package probe

import (
	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
)

// Options describe a health check, from the configuration file or the labels of a container.
type Options struct {
	Type   string      // tcp, mqtt, http, grpc or emqx
	Dialer dial.Dialer // It reaches the endpoint as clients do.
	Port   int         // 0 means the endpoint's port, or with emqx the dashboard's default port.

	Path, Authorization          string  // For http and emqx.
	ClientID, Username, Password string  // For mqtt.
	Memory                       *Memory // For mqtt: caches each endpoint's MQTT version and refused logins. It may be nil.

	Replaces balancer.Prober // For emqx: the previous prober; see [EMQX.Inherit]. It may be nil.
}

// New returns the prober for a health check.
//
// An http or grpc check with its own port reaches a different server than clients do. It therefore sends no PROXY header. The http check
// also drops TLS, and the grpc check drops the route's path prefix. An emqx check uses neither a PROXY header nor TLS, because EMQX's
// dashboard speaks plain HTTP.
func New(o Options) balancer.Prober {
	d := o.Dialer
	switch o.Type {
	case "mqtt":
		return AtPort{Port: o.Port, Prober: MQTT{Dialer: d, ClientID: o.ClientID, Username: o.Username, Password: o.Password, Memory: o.Memory}}
	case "http":
		if o.Port != 0 {
			d = d.Plain()
		}
		return HTTP{Dialer: d, Path: o.Path, Port: o.Port, Authorization: o.Authorization}
	case "grpc":
		if o.Port != 0 {
			d.Proxy, d.Calls.AddPath = noProxyHeader, ""
		}
		return AtPort{Port: o.Port, Prober: GRPC{Dialer: d}}
	case "emqx":
		p := &EMQX{Dialer: d.Plain(), Path: o.Path, Port: o.Port, Authorization: o.Authorization}
		if previous, ok := o.Replaces.(*EMQX); ok {
			p.Inherit(previous)
		}
		return p
	}
	d.TLS = nil // The tcp check makes no TLS handshake.
	return AtPort{Port: o.Port, Prober: TCP{Dialer: d}}
}
