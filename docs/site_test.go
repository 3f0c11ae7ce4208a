package docs_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// siteComment chooses the site on which a page's commands run: <!-- test site: three nodes -->
var siteComment = regexp.MustCompile(`(?m)^<!-- test site: (.*) -->$`)

// oneNodeConfig serves the pages that need one node. Its port is that of the README's quick start.
const oneNodeConfig = `
listeners:
  mqtts:
    bind: 0.0.0.0:8884
    upstream: emqx
    tls:
      certificates:
        - {cert_file: cert.pem, key_file: key.pem}
upstreams:
  emqx:
    send_proxy: v2
    health:
      active: {type: mqtt}
    endpoints:
      - {address: 127.0.0.1:1883, node: node1}
access_log: {path: access.log}
drain: {over: 1s}
`

// threeNodesConfig serves the pages that need three nodes and do not begin with a complete file of their own.
const threeNodesConfig = `
listeners:
  mqtts:
    bind: 0.0.0.0:8883
    upstream: emqx
    tls:
      certificates:
        - {cert_file: cert.pem, key_file: key.pem}
upstreams:
  emqx:
    send_proxy: v2
    health:
      active: {type: mqtt}
      delivery: {}
    move: live
    live_move: {translate: true, grace: "off"}
    endpoints:
      - {address: 10.0.0.11:1883, node: node1}
      - {address: 10.0.0.12:1883, node: node2}
      - {address: 10.0.0.13:1883, node: node3}
access_log: {path: access.log}
drain: {over: 1s}
`

// site is what a page's commands find on their host. On every site, the host has the address 10.0.0.1 and the name mqtt.example.com, and
// can reach a cluster of stand-ins for EMQX on 10.0.0.11 to 10.0.0.14.
type site struct {
	function string  // The function of site.sh that prepares the host.
	initial  string  // The content of mqedge.yaml before the first command.
	later    []block // Each block replaces mqedge.yaml at its place in the page, as a reader would save it.
}

// siteOf returns the site that a page's comment asks for:
//   - Without a comment, an edge on port 8884 serves one more stand-in, which listens on 127.0.0.1:1883.
//   - With "three nodes", an edge runs the page's first complete file in /etc/mqedge.
//   - With "running edge", an edge runs threeNodesConfig in /etc/mqedge, and the page's complete files replace it later.
//   - With "new host", the package is installed and nothing runs, and the working directory has a certificate.
func siteOf(t *testing.T, page string) site {
	t.Helper()
	text := read(t, page)
	comment := siteComment.FindStringSubmatch(text)
	if comment == nil {
		return site{function: "one_node", initial: oneNodeConfig}
	}
	files := slices.DeleteFunc(blocks(text, "yaml"), func(b block) bool { return !b.whole })
	switch comment[1] {
	case "three nodes":
		if len(files) == 0 {
			t.Fatalf(`%s has no complete file for its edge; use the test site "running edge"`, page)
		}
		return site{function: "three_nodes", initial: files[0].text, later: files[1:]}
	case "running edge":
		return site{function: "three_nodes", initial: threeNodesConfig, later: files}
	case "new host":
		return site{function: "new_host", initial: read(t, "../deploy/packages/mqedge.yaml"), later: files}
	default:
		t.Fatalf("%s asks for the unknown test site %q", page, comment[1])
		return site{}
	}
}

// requireTools skips the test if the host lacks something. On CI that is a failure.
func requireTools(t *testing.T) {
	t.Helper()
	for _, name := range []string{"unshare", "bash", "mount", "ip", "openssl", "curl", "mosquitto_pub", "mosquitto_sub", "mosquitto_rr", "pidof", "jq"} {
		testneed.Program(t, name)
	}
	testneed.Feature(t, "namespaces", func() error {
		const connectNamespaces = "ip link add edge type veth peer name nodes"
		if out, err := exec.Command("unshare", isolated("sh", "-c", connectNamespaces)...).CombinedOutput(); err != nil {
			return fmt.Errorf("cannot create namespaces: %w: %s", err, out)
		}
		return nil
	})
}

func isolated(command ...string) []string {
	return append([]string{"--map-root-user", "--net", "--pid", "--mount", "--fork", "--mount-proc", "--kill-child"}, command...)
}

// prepareSite returns a directory with the programs, the configurations of nginx and HAProxy, and the examples.
func prepareSite(t *testing.T) string {
	t.Helper()
	program.DependOnSource()
	dir := t.TempDir()
	must.Succeed(t, program.Build(filepath.Join(dir, "bin", "standin"), "../deploy/standin")) // It creates the directory.
	must.Succeed(t, program.Build(filepath.Join(dir, "bin", "standin-cluster"), "../internal/standin/cluster"))
	must.Succeed(t, program.Mqedge(filepath.Join(dir, "bin", "mqedge")))
	for language, file := range map[string]string{"nginx": "nginx.conf", "haproxy": "haproxy.cfg"} {
		write(t, filepath.Join(dir, file), importExample(t, language))
	}
	bundle, _ := certificates(t)
	write(t, filepath.Join(dir, "cert.pem"), string(bundle))
	must.Succeed(t, os.CopyFS(filepath.Join(dir, "configs", "examples"), os.DirFS("../configs/examples")))
	return dir
}

// runScript runs a script that uses the functions of site.sh. It returns the exit code of each command by the command's number.
func runScript(t *testing.T, dir, script string) map[string]string {
	t.Helper()
	write(t, filepath.Join(dir, "script"), read(t, "testdata/site.sh")+script+"stop\ntrue\n")
	cmd := exec.Command("unshare", isolated("bash", filepath.Join(dir, "script"))...)
	cmd.Env = append(os.Environ(), "DIR="+dir)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Logf("the script ended with %v:\n%s", err, out)
	}
	results := make(map[string]string)
	text, _ := os.ReadFile(filepath.Join(dir, "results"))
	for line := range strings.Lines(string(text)) {
		number, code, _ := strings.Cut(strings.TrimSpace(line), " ")
		results[number] = code
	}
	return results
}

func write(t *testing.T, file, text string) {
	t.Helper()
	must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
}
