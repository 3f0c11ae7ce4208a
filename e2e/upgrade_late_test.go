package e2e

import (
	"crypto/tls"
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/must"
)

// startWithSlowClient returns an edge, and a TLS client of it that has finished its handshake and has not sent CONNECT yet.
func startWithSlowClient(t *testing.T) (*upgradable, net.Conn) {
	t.Helper()
	pki, node := newAuthority(t), startFake(t, acknowledge)
	l := startUpgradable(t, fmt.Sprintf(`
drain: {over: 0s, deadline: 10m}
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, handshake_timeout: 10m, mqtt: {connect_timeout: 10m}, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(node.address())))
	slow := tls.Client(dial(t, l.addr("mqtts")), pki.trusting())
	must.Succeed(t, slow.Handshake())
	return l, slow
}

func TestASetupThatOutlastsUpgradesIsHandedOverLater(t *testing.T) {
	t.Parallel()
	l, slow := startWithSlowClient(t)
	l.upgrade()
	l.awaitLog(`could_not_move="1 still connecting`)
	second := l.current()
	l.upgrade()

	d, err := introduce(slow, "slow", 600)
	must.Succeed(t, err)
	if first, next := l.exit(), l.awaitEnd(second); first != 0 || next > 0 {
		t.Errorf("exit codes %d and %d of the old processes", first, next)
	}
	must.Succeed(t, d.ping())
}

func TestABlockReachesAClientThatWasStillConnectingDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	l, slow := startWithSlowClient(t)
	l.upgrade()
	if out, errs, code := run(t, "kick", "--admin", l.admin, "--for", "1h", "slow"); code != 0 {
		t.Fatalf("exit code %d: %s%s", code, out, errs)
	}

	_, err := introduce(slow, "slow", 600) // The old process knows nothing of the block.
	must.Succeed(t, err)
	awaitClosed(t, slow)
}

func TestAStopReachesAClientThatWasStillConnectingDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	l, slow := startWithSlowClient(t)
	dial(t, l.addr("mqtts")) // It stays silent, and must not keep the old process from draining.
	eventually(t, func() string {
		if n := l.listener("mqtts").Active; n != 2 {
			return fmt.Sprintf("%d connections", n)
		}
		return ""
	})
	l.upgrade()
	l.kill(syscall.SIGTERM)
	l.awaitLog("msg=draining", "connections=0")

	_, err := introduce(slow, "slow", 600)
	must.Succeed(t, err)
	awaitClosed(t, slow)
}
