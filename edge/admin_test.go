package edge

import (
	"bufio"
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
	"github.com/mqedge/mqedge/internal/test/must"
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

// systemd accepts connections before mqedge starts, so a request can be waiting when the admin server begins to run.
func TestARequestThatWaitsAtTheStartGetsAResponseAboutTheConfiguration(t *testing.T) {
	// The admin server starts before the last part of the commit, which many upstreams make slow.
	upstreams := make([]string, 200)
	for i := range upstreams {
		upstreams[i] = fmt.Sprintf("emqx%d: {endpoints: ['ECHO']}", i)
	}
	for range 5 {
		l := must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
		socket := must.Value(l.(*net.TCPListener).File())(t)
		l.Close()
		c := must.Value(net.Dial("tcp", l.Addr().String()))(t)
		defer c.Close()
		fmt.Fprintf(c, "GET /api/v1/listeners HTTP/1.0\r\nHost: %s\r\n\r\n", l.Addr())

		startEdge(t, fmt.Sprintf(`
access_log: {path: ""}
admin: {bind: %q}
listeners: {devices: {bind: "127.0.0.1:0", upstream: emqx0}}
upstreams: {%s}
`, l.Addr(), strings.Join(upstreams, ", ")), Options{Sockets: []*os.File{socket}})
		response := must.Value(http.ReadResponse(bufio.NewReader(c), nil))(t)
		if body := must.Value(io.ReadAll(response.Body))(t); !strings.Contains(string(body), `"devices"`) {
			t.Fatalf("the response does not list the listener: %s %s", response.Status, body)
		}
	}
}
