package e2e

import (
	"fmt"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
)

// EMQX does not connect again after a failed handshake, so a closed connection would turn a corrected mistake into a lasting outage.
func TestTheHookConnectionOfEMQXSurvivesAWrongCAFile(t *testing.T) {
	t.Parallel()
	pki, p := newAuthority(t), startProvider(t, "127.0.0.1:0", "client.authenticate")
	server := pki.server()
	trusting := func(caFile string) string {
		return fmt.Sprintf(`
listeners:
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks, tls: {certificates: [%s], client_auth: require, client_ca_file: %q}}
upstreams:
  hooks: {endpoints: %s, exhook: {}}
`, server.yaml(), caFile, endpoints(p.addr))
	}
	e := start(t, trusting(pki.file()))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", credentials.NewTLS(pki.trusting(pki.issue("emqx", ca.Leaf{CommonName: "emqx", Client: true}))))
	must.Value(node.load())(t)

	e.reload(trusting(newAuthority(t).file()))
	for range 3 {
		if _, err := node.authenticate("device"); grpcstatus.Code(err) != codes.PermissionDenied {
			t.Fatalf("a call with a certificate of the removed CA got %v", err)
		}
	}
	e.awaitProblem("clients_outdated", "calls are refused on 1 gRPC connection")
	e.reload(trusting(pki.file()))
	must.Value(node.authenticate("device"))(t)
	e.awaitMetric(`mqedge_connections_accepted_total{listener="hooks"}`, 1)
}
