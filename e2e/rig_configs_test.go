package e2e

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testport"
)

// simple returns a configuration with one listener, whose only endpoint refuses connections.
func simple(bind string) string {
	return fmt.Sprintf("listeners:\n  mqtt: {bind: %q, upstream: emqx}\nupstreams:\n  emqx: {endpoints: [{address: 127.0.0.1:1}]}\n", bind)
}

// mqttTo returns a configuration with the listener mqtt, and an upstream with this name and these settings.
func mqttTo(upstream, settings string) string {
	return fmt.Sprintf("listeners:\n  mqtt: {bind: \"127.0.0.1:0\", upstream: %s}\nupstreams:\n  %[1]s: {%s}\n", upstream, settings)
}

// opaque is the format of a configuration with the protocol tcp. It takes a certificate and the endpoints.
const opaque = `
listeners:
  tcp: {bind: 127.0.0.1:0, protocol: tcp, upstream: any, idle_timeout: 30s}
  tls: {bind: 127.0.0.2:0, protocol: tcp, upstream: any, idle_timeout: 30s, tls: {certificates: [%s]}}
upstreams:
  any: {endpoints: %s}
`

// draining returns a configuration whose listener has a reserved port, so that no other test gets it after it is closed.
func draining(t testing.TB, drain, endpoints string) string {
	return fmt.Sprintf(`
drain: %s
listeners:
  mqtt: {bind: %s, upstream: emqx}
upstreams:
  emqx: {connect_timeout: 1h, tcp: {user_timeout: 1h}, endpoints: %s}
`, drain, testport.Reserve(t), endpoints)
}

// upgrading is the format of a configuration that takes drain.over, the endpoints, and further keys of the upstream.
const upgrading = `
drain: {over: %s, deadline: 20s}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {endpoints: %s%s}
`

// migrating returns a configuration that routes a share of the clients to the latest broker.
func migrating(old, latest *recorder, share string) string {
	return fmt.Sprintf(`
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx, routes: [{share: %s, upstream: emqx-new}]}
upstreams:
  emqx: {endpoints: %s}
  emqx-new: {endpoints: %s}
`, share, endpoints(old.Addr()), endpoints(latest.Addr()))
}

// balancing returns a configuration that balances gRPC calls. more has further keys of the upstream.
func balancing(more string, addresses ...string) string {
	return fmt.Sprintf(`
listeners:
  grpc: {bind: "127.0.0.1:0", protocol: grpc, upstream: services}
upstreams:
  services: {%s, endpoints: %s}
`, more, endpoints(addresses...))
}
