package e2e

import (
	"crypto/tls"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc/credentials"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// withGoRecords returns a configuration of a liveRig whose TLS listeners use Go's record layer.
func withGoRecords(config string) string {
	return strings.ReplaceAll(config, "certificates:", goRecords+", certificates:")
}

func TestOnlyNewTLSClientsReconnectInADrainWithGosRecordLayer(t *testing.T) {
	t.Parallel()
	r := startLiveRig(t)
	earlier := r.device("tls", plainKind)
	r.reload(withGoRecords(r.config("move: live, live_move: {translate: true}")))
	moving := []*liveDevice{earlier, r.device("tcp", plainKind), r.device("ws", plainKind)}
	reconnecting := []*liveDevice{r.device("tls", cleanWillKind), r.device("wss", plainKind)}
	underTraffic(reconnecting, func() { r.awaitObstacle("unsupported", len(reconnecting)) })
	underTraffic(moving, func() { r.drainTo(r.b, r.a, "--wait") })
	for _, d := range reconnecting {
		d.awaitEnd()
	}
	r.awaitOn(r.b, len(moving))
	r.awaitFallbacks("emqx", "unsupported", 1)
	r.awaitFallbacks("emqx-ws", "unsupported", 1)
}

func TestOnlyTLSClientsReconnectInAnUpgradeWithGosRecordLayer(t *testing.T) {
	t.Parallel()
	a, b := liveNodes(t)
	r := newLiveRig(t, a, b)
	r.configure("drain: {over: 0s}\n" + withGoRecords(r.config("move: reconnect")))
	r.start()
	secure := r.device("tls", plainKind)
	underTraffic([]*liveDevice{r.device("tcp", plainKind)}, r.upgrade)
	secure.awaitEnd()
	r.awaitLog("could_not_move=\"1 with", goRecords)
}

// startReencryptingRig starts an edge in front of two stand-ins with TLS. The function returns its configuration for a record layer.
func startReencryptingRig(t *testing.T, version uint16) (*liveRig, func(recordLayer string) string) {
	t.Helper()
	pki := newAuthority(t)
	files := pki.issue("node", ca.Leaf{CommonName: "node", DNSNames: []string{"node.example"}})
	pair := must.Value(tls.LoadX509KeyPair(files.cert, files.key))(t)
	server := &tls.Config{Certificates: []tls.Certificate{pair}, MaxVersion: version}
	c := broker.NewCluster()
	a, _ := startStandIn(t, c, broker.Options{Addr: "127.0.0.2:0", TLS: server})
	b, _ := startStandIn(t, c, broker.Options{Addr: "127.0.0.3:0", TLS: server})
	r := newLiveRig(t, a, b)
	config := func(recordLayer string) string {
		const settings = "move: live, tls: {ca_file: %q, server_name: node.example, record_layer: %s}"
		return "drain: {over: 0s}\n" + r.config(fmt.Sprintf(settings, pki.file(), recordLayer))
	}
	r.configure(config("mqedge"))
	return r.start(), config
}

// A move of the earlier client would begin, and then find no way to join it with its new endpoint.
func TestNoClientOfAnUpstreamWithGosRecordLayerMovesLive(t *testing.T) {
	t.Parallel()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		r, config := startReencryptingRig(t, version)
		earlier := connectStrictly(t, r.dial("tcp"), "earlier", plainKind.connect("earlier", ""))
		r.reload(config("go"))
		later := connectStrictly(t, r.dial("tcp"), "later", plainKind.connect("later", ""))
		r.awaitObstacle("unsupported", 2)
		r.drainTo(r.b, r.a, "--wait")
		earlier.awaitEnd()
		later.awaitEnd()
		r.awaitFallbacks("emqx", "unsupported", 2)
	}
}

func TestADryRunDoesNotAdviseLiveMovesForAnUpstreamWithGosRecordLayer(t *testing.T) {
	t.Parallel()
	r, config := startReencryptingRig(t, tls.VersionTLS13)
	connectStrictly(t, r.dial("tcp"), "device", plainKind.connect("device", ""))
	r.enable(r.b)
	for recordLayer, want := range map[string]bool{"mqedge": true, "go": false} {
		r.reload(strings.ReplaceAll(config(recordLayer), "move: live", "move: reconnect"))
		out := r.command("drain", "--host", r.a.host, "--dry-run")
		if got := strings.Contains(out, "1 of them could move live"); got != want {
			t.Errorf("record_layer: %s: advises live moves = %v, want %v:\n%s", recordLayer, got, want, out)
		}
	}
}

func TestPlainClientsOfAnUpstreamWithGosRecordLayerReconnectInAnUpgrade(t *testing.T) {
	t.Parallel()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		r, config := startReencryptingRig(t, version)
		earlier := mustConnect(t, r.addr("tcp"), nil, "earlier")
		r.reload(config("go"))
		later := mustConnect(t, r.addr("tcp"), nil, "later")
		must.Succeed(t, later.publish("large", make([]byte, 100_000)))
		r.upgrade()
		awaitClosed(t, later)
		r.awaitLog("could_not_move=\"1 with", goRecords)
		must.Succeed(t, earlier.ping())
	}
}

func TestHooksReachTheNewProcessAfterAnUpgradeWithGosRecordLayer(t *testing.T) {
	t.Parallel()
	pki, p := newAuthority(t), startGate(t)
	close(p.open)
	l := startUpgradable(t, fmt.Sprintf(`
listeners:
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks, tls: {%s, certificates: [%s]}}
upstreams:
  hooks: {exhook: {}, endpoints: %s}
`, goRecords, pki.server().yaml(), endpoints(p.addr)))
	node := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", credentials.NewTLS(pki.trusting()))
	must.Value(node.load())(t)
	l.upgrade()
	if code := l.exit(); code != 0 {
		t.Errorf("exit code %d of the old process", code)
	}
	must.Value(node.load())(t)
}

// Splitting an encrypted handshake message needs mqedge's record layer. Everything else does not.
func TestGosRecordLayerLeavesOnlyEncryptedHandshakeMessagesWhole(t *testing.T) {
	t.Parallel()
	const (
		asked    = 512
		overhead = 64 // of a cipher suite
		sent     = 20_000
	)
	openssl, pki := testneed.Program(t, "openssl"), newAuthority(t)
	long := pki.issue("long", ca.Leaf{CommonName: "long", DNSNames: strings.Fields(strings.Repeat("a-long-name.example ", 50))})
	e := start(t, fmt.Sprintf(`
listeners:
  tls: {bind: 127.0.0.1:0, protocol: tcp, upstream: source, tls: {%s, certificates: [%s]}}
upstreams:
  source: {endpoints: [{address: %q}]}
`, goRecords, long.yaml(), startSource(t, sent)))
	for version, want := range map[string]int{"-tls1_2": 0, "-tls1_3": 1} {
		client := exec.Command(openssl, "s_client", version, "-quiet", "-msg", "-maxfraglen", strconv.Itoa(asked), "-connect", e.addr("tls"))
		out := must.Value(client.Output())(t)
		larger := 0
		for _, header := range recordHeader.FindAllSubmatch(out, -1) {
			if must.Value(strconv.ParseUint(string(header[2])+string(header[3]), 16, 16))(t) > asked+overhead {
				larger++
			}
		}
		if larger != want {
			t.Errorf("%s: %d records are larger than the client asked for, want %d", version, larger, want)
		}
	}
}
