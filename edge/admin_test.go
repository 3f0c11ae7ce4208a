package edge

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// A program that reads the API may loop over every list without a check.
func TestTheAPISaysEmptyAndNotNull(t *testing.T) {
	cert, key := testcert.PEM(t, testcert.NewCA(t), ca.Leaf{CommonName: "edge", IPs: []net.IP{net.IPv4(127, 0, 0, 1)}})
	file := filepath.Join(t.TempDir(), "edge.pem")
	if err := os.WriteFile(file, append(cert, key...), 0o600); err != nil {
		t.Fatal(err)
	}
	h := startEdge(t, fmt.Sprintf(`
access_log: {path: ""}
admin: {bind: "127.0.0.1:0"}
listeners:
  mqtts: {bind: "127.0.0.1:0", upstream: emqx, tls: {certificates: [{cert_file: %q, key_file: %[1]q}]}}
  hooks: {bind: "127.0.0.1:0", protocol: grpc, upstream: hooks}
upstreams:
  emqx: {endpoints: [{address: "ECHO"}]}
  none: {gossip: none}
  hooks: {endpoints: [{address: "ECHO"}], exhook: {}}
gossip: {bind: "127.0.0.1:0"}
`, file), Options{})
	for _, path := range []string{"status", "connections", "events"} {
		answer, err := http.Get("http://" + h.AdminAddress().String() + "/api/v1/" + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		http.DefaultClient.CloseIdleConnections()
		if err != nil || answer.StatusCode != http.StatusOK || !json.Valid(body) {
			t.Fatalf("%s: %d %v %s", path, answer.StatusCode, err, body)
		}
		if strings.Contains(strings.Replace(string(body), `"docker":null`, "", 1), "null") {
			t.Errorf("%s: %s", path, body)
		}
	}
}
