package configs

import (
	"maps"
	"slices"
)

// HTTP2Listeners returns the sorted names of the listeners on which a client can reach net/http's HTTP/2 server. Listeners with protocol grpc are
// not among them, because mqedge reads their frames itself.
func (c *Config) HTTP2Listeners() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		if c.Listeners[name].servesHTTP2Requests() {
			names = append(names, name)
		}
	}
	return names
}

func (l *Listener) servesHTTP2Requests() bool {
	if l.Protocol == "auto" { // It recognises HTTP/2 by the first bytes, so neither TLS nor ALPN matters.
		return true
	}
	if l.Protocol != "http" || l.TLS == nil {
		return false
	}
	offered := l.TLS.NamedALPN()
	offersDefaults := len(offered) == 0
	return offersDefaults || slices.Contains(offered, "h2")
}
