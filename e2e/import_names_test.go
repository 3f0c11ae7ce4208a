package e2e

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestAnImportNamesPassedThroughPortsAfterTheServersOfTheirNodes(t *testing.T) {
	t.Parallel()
	nodes := startOnHosts(t, broker.Options{}, 2, 3)
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	mustWrite(t, file, fmt.Appendf(nil, `listen plain
  bind 127.0.0.1:1883
  server node0 %s send-proxy-v2
  server node1 %s send-proxy-v2
listen secured
  bind 127.0.0.1:8883
  balance source
  server first 127.0.0.3:8883
  server second 127.0.0.2:8883
listen dashboard
  bind 127.0.0.1:18083
  server node0 127.0.0.2:18083
  server node1 127.0.0.3:18083
`, nodes[0], nodes[1]))
	config, said, code := run(t, "import", "haproxy", file, "--ask")
	want := []string{"node0, node: node0", "node1, node: node1", "first, node: node1", "second, node: node0"}
	if code != 0 || !containsAll(config, want) || strings.Count(config, "node: ") != len(want) {
		t.Errorf("exit code %d, want 0 and only the nodes %q:\n%s\n%s", code, want, said, config)
	}
}

func TestAnImportThatAsksUsesTheGroupsOfTheOperator(t *testing.T) {
	t.Parallel()
	servers := startOnHosts(t, broker.Options{}, 2, 2, 2)
	var ports []any
	for _, server := range servers {
		_, port, _ := net.SplitHostPort(server)
		ports = append(ports, port)
	}
	config, said := importAsking(t, deadAddress(t), servers, "", "--ask", "--node-ports", fmt.Sprintf("%s+%s,%s", ports...))
	if want := []string{servers[0] + ", node: node1", servers[1] + ", node: node1", servers[2] + ", node: node2"}; !containsAll(config, want) {
		t.Errorf("want %q:\n%s\n%s", want, said, config)
	}
}
