package edge

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// shortTimeout is every timeout of an impatient front.
const shortTimeout = 500 * time.Millisecond

// How clients reach a front.
const (
	directly     = "direct"
	proxyHeader  = "proxy"
	forwardedFor = "forwarded"
)

// front is a listener for clients that give up.
type front struct {
	frontKind
	name    string
	address string
	dialled atomic.Int64
}

type frontKind struct {
	protocol string
	calls    string // the upstream for gRPC calls
	via      string
	tls      bool
	// An impatient front has short timeouts. Those of the others never pass, so the edge must notice that a client has left.
	impatient bool
}

// fronts creates each front when it is first needed.
type fronts map[frontKind]*front

func (all fronts) of(kind frontKind) *front {
	if all[kind] == nil {
		name := strings.Join([]string{kind.protocol, kind.via}, "-")
		if kind.calls != "" {
			name += "-to-" + kind.calls
		}
		if kind.tls {
			name += "-tls"
		}
		if kind.impatient {
			name += "-impatient"
		}
		all[kind] = &front{frontKind: kind, name: name}
	}
	return all[kind]
}

// kinds returns the patient fronts that can serve x.
func (x *exchange) kinds() []frontKind {
	var kinds []frontKind
	for _, protocol := range x.protocols {
		for _, via := range []string{directly, proxyHeader, forwardedFor} {
			for _, tls := range []bool{false, true} {
				if via == forwardedFor && !x.http || x.needsTLS && !tls && protocol != "auto" {
					continue
				}
				kinds = append(kinds, frontKind{protocol: protocol, calls: x.calls, via: via, tls: tls})
			}
		}
	}
	return kinds
}

// The limits of all listeners. The wide ones refuse nobody, but make the edge count.
const (
	wideLimits   = "max_connections: 100000, max_connections_per_ip: 100000, max_half_open: 100000"
	narrowLimits = "max_connections: 1, max_connections_per_ip: 1, max_half_open: 1"
)

// config returns a configuration with all fronts.
func (all fronts) config(t *testing.T, e *obedientEndpoints) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "access_log: {path: %q}\nadmin: {bind: \"\"}\nlisteners:\n", filepath.Join(t.TempDir(), "access.log"))
	pem := writeKeyPair(t)
	for _, f := range all {
		fmt.Fprintf(&b, "  %s: {%s}\n", f.name, strings.Join(f.keys(pem), ", "))
	}
	b.WriteString("upstreams:\n")
	upstream := func(name, address, keys string) {
		fmt.Fprintf(&b, "  %s: {endpoints: [{address: %q}], source_addresses: [127.0.0.11, 127.0.0.12], %s}\n", name, address, keys)
	}
	// The hook server registers client.authenticate, so the edge would send password challenges to the MQTT endpoints. These endpoints
	// never answer a challenge, so the edge would open and close connections of its own for the whole test. The test compares the
	// connections before and after the clients, and must count only those that clients have caused.
	const noChallenges = "without_hooks: use"
	for name, address := range map[string]string{"mqtt": e.stream, "tcp": e.stream, "mqtt_ws": e.web, "http": e.web} {
		upstream(name, address, fmt.Sprintf("connect_timeout: 1h, connack_timeout: 1h, response_timeout: 1h, health: {%s}", noChallenges))
		upstream(name+"-impatient", address,
			fmt.Sprintf("connack_timeout: %v, response_timeout: %[1]v, health: {passive: {max_fails: 0}, %s}", shortTimeout, noChallenges))
	}
	upstream("grpc", e.web, "connect_timeout: 1h")
	upstream("hooks", e.web, "connect_timeout: 1h, exhook: {timeout: 1h}")
	return b.String()
}

// keys returns the listener's section of the configuration.
func (f *front) keys(pem string) []string {
	timeout, suffix := time.Hour, ""
	if f.impatient {
		timeout, suffix = shortTimeout, "-impatient"
	}
	keys := []string{
		`bind: "127.0.0.10:0"`, // On 127.0.0.1, the checks of another test could reach a port that it has given up, and be counted.
		"protocol: " + f.protocol, wideLimits,
		fmt.Sprintf("handshake_timeout: %v, idle_timeout: %[1]v", timeout),
	}
	switch f.protocol {
	case "auto":
		routes := fmt.Sprintf("{protocol: mqtt_ws, path: /mqtt, upstream: mqtt_ws%s}, {path: /app, upstream: http%[1]s}", suffix)
		if f.calls != "" { // such a route would also take other clients of HTTP/2
			routes = fmt.Sprintf("{protocol: grpc, upstream: %s}, %s", f.calls, routes)
		}
		keys = append(keys, "upstream: mqtt"+suffix, "routes: ["+routes+"]")
	case "grpc":
		keys = append(keys, "upstream: "+f.calls)
	default:
		keys = append(keys, "upstream: "+f.protocol+suffix)
	}
	if f.protocol == "auto" || strings.HasPrefix(f.protocol, "mqtt") {
		keys = append(keys, fmt.Sprintf("mqtt: {connect_timeout: %v}", timeout))
	}
	if f.tls {
		keys = append(keys, fmt.Sprintf("tls: {certificates: [{cert_file: %q, key_file: %[1]q}]}", pem))
	}
	switch f.via {
	case proxyHeader:
		keys = append(keys, fmt.Sprintf("proxy_protocol: {trust: [127.0.0.1], timeout: %v}", timeout))
	case forwardedFor:
		keys = append(keys, "websocket: {trust_forwarded: [127.0.0.1]}")
	}
	return keys
}

// steps returns all steps of the client with this id, from connecting to the end of x.
func (k frontKind) steps(x *exchange, id int) []step {
	const client = "192.0.2.1"
	steps, s := []step{{name: "connect"}}, speaker{silence: silence(id)}
	switch k.via {
	case proxyHeader:
		steps = append(steps, step{name: "PROXY header", send: "PROXY TCP4 " + client + " 192.0.2.2 1000 2000\r\n"})
	case forwardedFor:
		s.forwardedFor = client
	}
	if k.tls {
		steps = append(steps, step{name: "ClientHello", flight: 1}, step{name: "Finished", flight: 2})
	}
	return append(steps, x.steps(s)...)
}

// writeKeyPair returns the path of a file with a certificate and its key.
func writeKeyPair(t *testing.T) string {
	t.Helper()
	cert, key := testcert.PEM(t, testcert.NewCA(t), ca.Leaf{DNSNames: []string{"localhost"}})
	path := filepath.Join(t.TempDir(), "localhost.pem")
	if err := os.WriteFile(path, append(cert, key...), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
