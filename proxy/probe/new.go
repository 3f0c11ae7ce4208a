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
	Memory                       *Memory // What earlier mqtt probes have learned. It may be nil.

	Replaces balancer.Prober // The new prober keeps what this one has learned. It may be nil.
}

// New returns the prober for a health check.
//
// An http or grpc check with its own port reaches a different server than clients do. It therefore sends no PROXY header, and an http check
// also uses no TLS. An emqx check never uses either, because it calls EMQX's dashboard, which speaks plain HTTP.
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
			d.Proxy, d.Calls.AddPath = 0, ""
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
