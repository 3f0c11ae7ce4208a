package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/certs/acme/pebble"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

const hostOfEdges = "mqtt.example.com"

// acmeEdge is an edge whose certificate comes from an authority.
type acmeEdge struct {
	*edge
	bind string
}

// serial returns the serial number of the certificate that the edge shows, or an error if clients would refuse it.
func (e *acmeEdge) serial(roots *x509.CertPool) (string, error) {
	conn, err := tls.Dial("tcp", e.bind, &tls.Config{RootCAs: roots, ServerName: hostOfEdges})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.Text(16), nil
}

// awaitSame waits until all edges show the same certificate, other than before, and returns its serial number.
func awaitSame(t *testing.T, a *pebble.Authority, before string, edges ...*acmeEdge) string {
	t.Helper()
	roots, latest := a.Roots(), ""
	eventually(t, func() string {
		for i, e := range edges {
			serial, err := e.serial(roots)
			switch {
			case err != nil:
				return fmt.Sprintf("edge %d: %v", i+1, err)
			case serial == before:
				return fmt.Sprintf("edge %d still shows %s", i+1, serial)
			case i > 0 && serial != latest:
				return fmt.Sprintf("edge %d shows %s, not %s", i+1, serial, latest)
			}
			latest = serial
		}
		return ""
	})
	return latest
}

func freePortAt(t *testing.T, host string) int {
	t.Helper()
	return int(testport.ReserveAt(t, host).Port())
}

// lockStateDir keeps edges with this acme.state_dir from ordering, until the returned file is closed.
func lockStateDir(t *testing.T, dir string) *os.File {
	t.Helper()
	must.Succeed(t, os.MkdirAll(dir, 0o700))
	file := must.Value(os.Create(filepath.Join(dir, "lock")))(t)
	t.Cleanup(func() { file.Close() })
	must.Succeed(t, syscall.Flock(int(file.Fd()), syscall.LOCK_EX))
	return file
}

func TestLongEdgesShareTheCertificateOfACAThroughADirectory(t *testing.T) {
	t.Parallel()
	edgesShareCertificate(t, "http-01", "")
}

func TestEdgesShareTheCertificateOfACAByGossip(t *testing.T) {
	t.Parallel()
	edgesShareCertificate(t, "tls-alpn-01", mqedge)
}

func TestCompatEdgesShareTheCertificateOfACAThroughThePreviousRelease(t *testing.T) {
	t.Parallel()
	edgesShareCertificate(t, "tls-alpn-01", previousProgram(t))
}

// edgesShareCertificate starts two edges that know each other only through a member without certificates, which runs the given program.
// Without one, they share a directory.
func edgesShareCertificate(t *testing.T, challenge, member string) {
	c, node := newCluster(t), startBroker(t)
	if member != "" {
		agent := c.prepare(c.section(announced(node.Addr()))).withProgram(member)
		agent.launch()
		agent.awaitReady()
	}
	// All edges use these ports, each at its own address. Both are reserved at one address, so that they differ.
	port, web := freePortAt(t, c.net+"11"), freePortAt(t, c.net+"11")
	a := pebble.Start(t, pebble.Options{Addresses: []string{c.net + "11", c.net + "12"}, TLSPort: port, HTTPPort: web})

	var edges []*acmeEdge
	dirs := []string{filepath.Join(t.TempDir(), "acme"), filepath.Join(t.TempDir(), "acme")}
	for i := range dirs {
		host, section := fmt.Sprintf("%s%d", c.net, i+11), ""
		bind := fmt.Sprintf("%s:%d", host, port)
		if member != "" {
			section = c.section("")
		} else {
			dirs[i] = dirs[0]
		}
		edges = append(edges, &acmeEdge{c.prepare(fmt.Sprintf(`
listeners:
  mqtts:
    bind: %s
    upstream: emqx
    tls: {acme: {names: %s, accept_terms: true, directory: %q, ca_file: %q, challenge: %s, state_dir: %q}}
  web: {bind: "%s:%d", protocol: http, redirect: https}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
%s`, bind, hostOfEdges, a.Directory, a.CAFile, challenge, dirs[i], host, web, endpoints(node.Addr()), section)), bind})
	}
	// An edge claims an order by gossip. Simultaneous claims exclude each other only if they arrive within a second, which a busy host does
	// not guarantee. Two orders can both fail, and the pauses then outlast the test. So the second edge may claim only after the first.
	var lock *os.File
	if member != "" {
		lock = lockStateDir(t, dirs[1])
	}
	for _, e := range edges {
		e.launch()
	}
	for _, e := range edges {
		e.awaitReady()
	}
	if lock != nil {
		edges[0].awaitLog("creating an ACME account")
		must.Succeed(t, lock.Close()) // From now on, only the first edge's claim keeps the second from ordering.
	}

	first := awaitSame(t, a, "", edges...)
	if n := strings.Count(a.Log(), "Issued certificate"); n != 1 {
		t.Errorf("%d certificates were issued, want one for both", n)
	}
	for _, e := range edges { // the authority has asked them in turn
		eventually(t, func() string {
			if !strings.Contains(e.stdout.String(), "acme_challenge") {
				return "the authority has not asked " + e.bind
			}
			return ""
		})
	}
	client := &tls.Config{RootCAs: a.Roots(), ServerName: hostOfEdges}
	device := mustConnect(t, edges[0].bind, client, "stays")

	// The authority may want a renewal at any time. Both edges first fetch its present advice, so that only the reloaded edge renews.
	for _, e := range edges {
		e.awaitStatus("will be renewed")
	}
	files, err := filepath.Glob(filepath.Join(dirs[1], hostOfEdges+"-*.pem"))
	if must.Succeed(t, err); len(files) != 1 {
		t.Fatalf("files of certificates: %v", files)
	}
	pair, err := tls.LoadX509KeyPair(files[0], files[0])
	must.Succeed(t, err)
	a.WantsRenewal(pair.Leaf)
	if !edges[1].hup() { // otherwise it asks within 6 hours
		t.Fatal("the reload failed")
	}
	awaitSame(t, a, first, edges...)
	must.Succeed(t, device.ping())

	// Without the authority everything goes on, also after a restart.
	a.Stop()
	edges[1].signal(syscall.SIGTERM)
	edges[1].exit()
	again := c.prepare(string(mustRead(t, edges[1].path("mqedge.yaml"))))
	again.launch()
	again.awaitReady()
	mustConnect(t, edges[1].bind, client, "comes")
	if out, _, code := run(t, "status", "--admin", again.admin); code != 0 || !strings.Contains(out, hostOfEdges) || strings.Contains(out, "ERROR") {
		t.Errorf("status: %d\n%s", code, out)
	}
	must.Succeed(t, device.ping())
}

func TestLongAnEdgeStartsWithoutTheCAAndTellsWhy(t *testing.T) {
	t.Parallel()
	a := pebble.Start(t, pebble.Options{Addresses: []string{"127.0.0.1"}})
	a.Stop()
	dir := filepath.Join(t.TempDir(), "acme")
	e := start(t, fmt.Sprintf(`
listeners:
  mqtts:
    bind: 127.0.0.1:0
    upstream: emqx
    tls: {acme: {names: %s, accept_terms: true, directory: %q, ca_file: %q, state_dir: %q}}
upstreams:
  emqx: {endpoints: %s}
`, hostOfEdges, a.Directory, a.CAFile, dir, endpoints(startFake(t, acknowledge).address())))
	e.awaitLog("certificate not obtained", "cannot reach the CA", a.Directory)
	if _, err := tls.Dial("tcp", e.addr("mqtts"), &tls.Config{ServerName: hostOfEdges}); err == nil || !strings.Contains(err.Error(), "internal error") {
		t.Errorf("a client gets %v", err)
	}
	eventually(t, func() string {
		out, _, _ := run(t, "status", "--admin", e.admin)
		for _, want := range []string{"there is no certificate yet", "cannot reach the CA"} {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
				return fmt.Sprintf("no %q in\n%s", want, out)
			}
		}
		return ""
	})
	eventually(t, func() string {
		for series, value := range e.metrics() {
			if strings.HasPrefix(series, "mqedge_acme_failed{") && value == 1 {
				return ""
			}
		}
		return "no metric"
	})
}

func TestLongTheCertificateStaysInUseUntilThatForNewNamesIsIssued(t *testing.T) {
	t.Parallel()
	c, dir, node := newCluster(t), t.TempDir(), startFake(t, acknowledge)
	host := c.net + "11"
	port := freePortAt(t, host)
	a, bind := pebble.Start(t, pebble.Options{Addresses: []string{host}, TLSPort: port}), fmt.Sprintf("%s:%d", host, port)
	config := func(names string) string {
		return fmt.Sprintf(`
listeners:
  mqtts:
    bind: %s
    upstream: emqx
    tls: {acme: {names: [%s], accept_terms: true, directory: %q, ca_file: %q, challenge: tls-alpn-01, state_dir: %q}}
upstreams:
  emqx: {endpoints: %s}
`, bind, names, a.Directory, a.CAFile, dir, endpoints(node.address()))
	}
	e := &acmeEdge{start(t, config(hostOfEdges)), bind}
	first, roots := awaitSame(t, a, "", e), a.Roots()

	a.Stop()
	e.reload(config("added.example.com, " + hostOfEdges))
	if serial, err := e.serial(roots); serial != first {
		t.Fatalf("while the order fails, clients get %q, %v", serial, err)
	}
	a.Run()
	if !e.hup() {
		t.Fatal("the reload failed")
	}
	awaitSame(t, a, first, e)
}
