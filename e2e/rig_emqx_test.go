//go:build emqx && linux

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

const (
	// deviceIP is the source address of all devices. EMQX can learn it only from the PROXY header.
	deviceIP = "127.0.0.77"

	emqxClusterSize = 3

	// addedListeners use the same upstream as the TLS listener that init writes, so no WebSocket port of EMQX is involved.
	addedListeners = `
  tcp: {bind: %q, upstream: emqx}
  ws:  {bind: %q, upstream: emqx, protocol: mqtt_ws, websocket: {terminate: true}}
  wss: {bind: %q, upstream: emqx, protocol: mqtt_ws, websocket: {terminate: true},
        tls: {certificates: [{cert_file: cert.pem, key_file: key.pem}]}}`
)

// emqxRig is an edge with the configuration of init, between devices, real EMQX nodes and two hook servers.
type emqxRig struct {
	*upgradable
	whole        testing.TB // The test that the rig lasts for. During a check, the edge's t is that check.
	network      *privateNetwork
	nodes        []*emqxContainer // Three, unless a cluster needs a licence.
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
		for len(r.nodes) < emqxClusterSize {
			next := startEMQXContainer(t, r.network, image, hookAddress)
			next.join(t, first)
			r.nodes = append(r.nodes, next)
		}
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

// initialize runs init in the edge's directory. It changes only the fixed ports of the result, and adds the listeners for TCP and
// WebSocket and the defaults of all tests.
func (r *emqxRig) initialize(t *testing.T) (output, file string) {
	t.Helper()
	passwordFile := filepath.Join(t.TempDir(), "password")
	mustWrite(t, passwordFile, []byte(edgePassword))
	args := []string{"--live-moves", "--session-expiry", "2h", "--username", edgeUser, "--password-file", passwordFile}
	args = append(args, "--hooks", r.hookServers[0].addr+","+r.hookServers[1].addr)
	if isEMQX6 := strings.Contains(r.nodes[0].version, " 6."); isEMQX6 {
		args = append(args, "--grace", "1s") // Without it, clean sessions reconnect in a drain.
	}
	for _, n := range r.nodes {
		args = append(args, n.host)
	}
	must.Succeed(t, os.Remove(r.path("mqedge.yaml"))) // init overwrites nothing.
	output, file = runInit(t, r.dir, args...)
	listeners := fmt.Sprintf(addedListeners, testport.Reserve(t), testport.Reserve(t), testport.Reserve(t))
	r.configure(strings.NewReplacer("bind: 127.0.0.1:9000", "bind: "+r.hookListener, "\nlisteners:", "\nlisteners:"+listeners).Replace(file))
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

// trusting returns the settings of a device that uses this version of TLS, and verifies the certificate that init has created.
func (r *emqxRig) trusting(version uint16) *tls.Config {
	r.t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost", MinVersion: version, MaxVersion: version}
	config.RootCAs.AppendCertsFromPEM(must.Value(os.ReadFile(r.path("cert.pem")))(r.t))
	return config
}

func deviceDialer() *net.Dialer {
	return &net.Dialer{Timeout: patience(), LocalAddr: &net.TCPAddr{IP: net.ParseIP(deviceIP)}}
}

// dialEdge connects from deviceIP with this version of TLS.
func (r *emqxRig) dialEdge(version uint16) *tls.Conn {
	r.t.Helper()
	c := must.Value(tls.DialWithDialer(deviceDialer(), "tcp", r.addr("mqtts"), r.trusting(version)))(r.t)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// dial connects from deviceIP over one of liveTransports. The caller must close the stream.
func (r *emqxRig) dial(transport string) io.ReadWriteCloser {
	r.t.Helper()
	switch transport {
	case "tcp":
		return must.Value(deviceDialer().Dial("tcp", r.addr(transport)))(r.t)
	case "tls":
		return r.dialEdge(tls.VersionTLS12)
	}
	return codec.WebSocket(openMQTTWebSocket(r.t, deviceDialer(), r.trusting(tls.VersionTLS13), transport+"://"+r.addr(transport)+"/mqtt"))
}

// device logs a device in on a stream to the edge, and connects its backend directly to the first node.
func (r *emqxRig) device(kind clientKind, stream io.ReadWriteCloser) *liveDevice {
	r.t.Helper()
	name := uniqueName(kind.name)
	backend := connectBackend(r.t, r.nodes[0].liveNode, name)
	return &liveDevice{connectStrictly(r.t, stream, name, kind.connect(name, backend.name)), kind, backend}
}

// devices connects devices of MQTT 5 and 3.1.1, with clean and persistent sessions. They are few, so that they fit the 25 sessions of an
// evaluation licence.
func (r *emqxRig) devices() []*liveDevice {
	r.t.Helper()
	return []*liveDevice{
		r.device(willKind, r.dialEdge(tls.VersionTLS13)),
		r.device(delayedWillKind, r.dialEdge(tls.VersionTLS12)),
		r.device(cleanWillKind, r.dialEdge(tls.VersionTLS13)),
		r.device(clientKind{name: "311-persistent", version: 4, persistent: true}, r.dialEdge(tls.VersionTLS12)),
		r.device(cleanWillKind, r.dial("wss")),
	}
}

// pair connects two devices to the edge, each of which receives the other's will. The second device serves as the backend of the first.
func (r *emqxRig) pair(transport string, first, second clientKind) *liveDevice {
	r.t.Helper()
	connect := func(kind clientKind, name, willTopic string) *strictClient {
		c := connectStrictly(r.t, r.dial(transport), name, kind.connect(name, willTopic))
		c.locked(func() { c.allowsRepeats = true }) // The README lists that limit of live moves.
		return c
	}
	a, b := uniqueName(first.name+"-"+transport), uniqueName(second.name+"-"+transport)
	return &liveDevice{connect(first, a, b), first, connect(second, b, a)}
}

// logInDevice tries a device's login through the edge.
func (r *emqxRig) logInDevice(id, password string) error {
	r.t.Helper()
	return logIn(r.dialEdge(tls.VersionTLS13), loginOf(id, "device", password))
}
