//go:build emqx && linux

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// deviceIP is the source address of all devices. EMQX can learn it only from the PROXY header.
const deviceIP = "127.0.0.77"

// emqxRig is an edge with the configuration of init, between TLS devices, real EMQX nodes and two hook servers.
type emqxRig struct {
	*upgradable
	whole        testing.TB // The test that the rig lasts for. During a check, the edge's t is that check.
	network      *privateNetwork
	nodes        []*emqxContainer // Two, unless a cluster needs a licence.
	hookServers  []*provider
	hookListener string // The edge's address for the nodes' calls.
}

// startEMQXRig starts the hook servers and the nodes, but not the edge.
func startEMQXRig(t testing.TB, image string) *emqxRig {
	t.Helper()
	r := &emqxRig{upgradable: newUpgradable(t, ""), whole: t, hookListener: testport.Reserve(t)}
	for range 2 {
		r.hookServers = append(r.hookServers, startPasswordServer(t, testport.Reserve(t)))
	}
	r.network = newPrivateNetwork(t)
	hookAddress := r.network.exposedAddress(r.hookListener)
	first := startEMQXContainer(t, r.network, image, hookAddress)
	r.nodes = append(r.nodes, first)
	if !first.needsLicenceForCluster(t) {
		second := startEMQXContainer(t, r.network, image, hookAddress)
		second.join(t, first)
		r.nodes = append(r.nodes, second)
	}
	for _, n := range r.nodes {
		n.awaitLogin(t, edgeUser, edgePassword)
	}
	return r
}

func (r *emqxRig) isCluster() bool { return len(r.nodes) > 1 }

// as returns a test function during which failures of the rig belong to that test.
func (r *emqxRig) as(check func(*testing.T, *emqxRig)) func(*testing.T) {
	return func(t *testing.T) {
		defer func() { r.t = r.whole }()
		r.t = t
		check(t, r)
	}
}

// initialize runs init in the edge's directory. It changes only the fixed ports of the result, and adds the defaults of all tests.
func (r *emqxRig) initialize(t *testing.T) (output, file string) {
	t.Helper()
	passwordFile := filepath.Join(t.TempDir(), "password")
	mustWrite(t, passwordFile, []byte(edgePassword))
	args := []string{"--live-moves", "--username", edgeUser, "--password-file", passwordFile}
	args = append(args, "--hooks", r.hookServers[0].addr+","+r.hookServers[1].addr)
	for _, n := range r.nodes {
		args = append(args, n.host)
	}
	must.Succeed(t, os.Remove(r.path("mqedge.yaml"))) // init overwrites nothing.
	output, file = runInit(t, r.dir, args...)
	r.configure(strings.Replace(file, "bind: 127.0.0.1:9000", "bind: "+r.hookListener, 1))
	return output, file
}

// awaitHooks waits until each node accepts a device, for which it needs a hook server's answer through the edge.
func (r *emqxRig) awaitHooks() {
	r.t.Helper()
	for _, n := range r.nodes {
		n.awaitLogin(r.t, "device", livePassword)
	}
}

// restartHookServers replaces the hook servers, and waits until logins work again.
func (r *emqxRig) restartHookServers() {
	r.t.Helper()
	for i, p := range r.hookServers {
		p.Stop()
		r.hookServers[i] = startPasswordServer(r.whole, p.addr)
	}
	r.awaitHooks()
}

// dialEdge connects from deviceIP with this version of TLS, and verifies the certificate that init has created.
func (r *emqxRig) dialEdge(version uint16) *tls.Conn {
	r.t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost", MinVersion: version, MaxVersion: version}
	config.RootCAs.AppendCertsFromPEM(must.Value(os.ReadFile(r.path("cert.pem")))(r.t))
	dialer := &net.Dialer{Timeout: patience(), LocalAddr: &net.TCPAddr{IP: net.ParseIP(deviceIP)}}
	c := must.Value(tls.DialWithDialer(dialer, "tcp", r.addr("mqtts"), config))(r.t)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// device connects a device to the edge, and its backend directly to the first node.
func (r *emqxRig) device(kind clientKind, tlsVersion uint16) *liveDevice {
	r.t.Helper()
	name := uniqueName(kind.name)
	backend := connectBackend(r.t, r.nodes[0].liveNode, name)
	return &liveDevice{connectStrictly(r.t, r.dialEdge(tlsVersion), name, kind.connect(name, backend.name)), kind, backend}
}

// devices connects devices of MQTT 5 and 3.1.1, with clean and persistent sessions. They are few, so that they fit the 25 sessions of an
// evaluation licence.
func (r *emqxRig) devices() []*liveDevice {
	r.t.Helper()
	return []*liveDevice{
		r.device(willKind, tls.VersionTLS13),
		r.device(delayedWillKind, tls.VersionTLS12),
		r.device(clientKind{name: "311-will", version: 4, will: true}, tls.VersionTLS13),
		r.device(clientKind{name: "311-persistent", version: 4, persistent: true}, tls.VersionTLS12),
	}
}

// logInDevice tries a device's login through the edge.
func (r *emqxRig) logInDevice(id, password string) error {
	r.t.Helper()
	return logIn(r.dialEdge(tls.VersionTLS13), loginOf(id, "device", password))
}
