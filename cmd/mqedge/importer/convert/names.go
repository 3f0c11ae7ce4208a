package convert

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"unicode/utf8"

	"github.com/mqedge/mqedge/configs"
)

// UpstreamName names an upstream that the imported file gives only as an address: mq for mq.example.com:1883. For an IP address, it uses
// the listener's scheme and the port, as in mqtt_1883.
func UpstreamName(address string, l *configs.Listener) string {
	host, port, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(SameHost(host)); err == nil {
		return scheme(l) + "_" + port
	}
	name, _, _ := strings.Cut(host, ".")
	return name
}

// scheme returns the URL scheme that a listener's clients use.
func scheme(l *configs.Listener) string {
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

// listenerName names a listener after its scheme. It appends the port if that name is taken, or if the protocol is tcp.
func (d *Draft) listenerName(l *configs.Listener) string {
	port := fmt.Sprint(Ports(l.Bind)[0])
	if l.Protocol == "tcp" {
		return uniqueName(d.Config.Listeners, d.listenerSuffixes, scheme(l)+"_"+port, port)
	}
	return uniqueName(d.Config.Listeners, d.listenerSuffixes, scheme(l), port)
}

// sanitiseName converts a text to a name that needs no quotes in YAML or in a shell.
func sanitiseName(name string) string {
	name = strings.Map(func(c rune) rune {
		isSafeASCII := c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c == '-' || c == '.'
		isSafeUnicode := c >= 'À' && c < utf8.RuneError // À is the first letter after Latin-1's controls and symbols.
		if isSafeASCII || isSafeUnicode {
			return c
		}
		return '_'
	}, name)
	return cmp.Or(name, "_")
}

// lastSuffixes has the last number that uniqueName appended to each NAME_PORT. Thousands of names may collide, so the search resumes there.
type lastSuffixes map[string]int

// uniqueName returns the first of NAME, NAME_PORT, NAME_PORT_2 and so on that is not taken.
func uniqueName[V any](taken map[string]V, last lastSuffixes, name, port string) string {
	if _, isTaken := taken[name]; !isTaken {
		return name
	}
	base := name + "_" + port
	for candidate := base; ; candidate = fmt.Sprintf("%s_%d", base, last[base]) {
		if _, isTaken := taken[candidate]; !isTaken {
			return candidate
		}
		last[base] = max(last[base], 1) + 1
	}
}
