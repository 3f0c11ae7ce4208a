package convert

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// UpstreamName returns a name for an upstream that is only an address: that of the host, if it has one.
func UpstreamName(address string, l *configs.Listener) string {
	host, port, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(SameHost(host)); err == nil {
		return baseName(l) + "_" + port
	}
	name, _, _ := strings.Cut(host, ".")
	return name
}

// baseName returns the scheme of a listener, as in the URLs of clients.
func baseName(l *configs.Listener) string {
	plain, secure := l.Protocol, l.Protocol
	switch l.Protocol {
	case "mqtt":
		secure = "mqtts"
	case "mqtt_ws":
		plain, secure = "ws", "wss"
	case "tcp":
		secure = "tls"
	case "grpc":
		secure = "grpcs"
	case "http", "auto":
		plain, secure = "http", "https"
	}
	if l.TLS != nil {
		return secure
	}
	return plain
}

// listenerName returns the scheme for the first listener, and adds the port for others and for protocol tcp.
func (d *Draft) listenerName(l *configs.Listener) string {
	port := fmt.Sprint(Ports(l.Bind)[0])
	if l.Protocol == "tcp" {
		return unused(d.Config.Listeners, d.listeners, baseName(l)+"_"+port, port)
	}
	return unused(d.Config.Listeners, d.listeners, baseName(l), port)
}

// clean converts a text to a name that needs no quotes in YAML or in a shell.
func clean(name string) string {
	name = strings.Map(func(c rune) rune {
		if c < 0x80 && (c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c == '-' || c == '.') || c >= 0xc0 && c < 0xfffd {
			return c
		}
		return '_'
	}, name)
	return cmp.Or(name, "_")
}

// numbers has the last number that was added to a name with a port, since thousands may have the same one.
type numbers map[string]int

// unused returns the name, with an addition if it is taken.
func unused[V any](taken map[string]V, last numbers, name, port string) string {
	if _, is := taken[name]; !is {
		return name
	}
	base := name + "_" + port
	for with := base; ; with = fmt.Sprintf("%s_%d", base, last[base]) {
		if _, is := taken[with]; !is {
			return with
		}
		last[base] = max(last[base], 1) + 1
	}
}
