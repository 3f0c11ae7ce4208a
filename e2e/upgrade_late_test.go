package e2e

import (
	"crypto/tls"
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// startWithSlowClient returns an edge, and a TLS client of it that has finished its handshake and has not sent CONNECT yet.
func startWithSlowClient(t *testing.T) (*upgradable, net.Conn) {
	t.Helper()
	pki, node := newAuthority(t), startFake(t, acknowledge)
	l := startUpgradable(t, fmt.Sprintf(`
drain: {over: 5m, deadline: 10m}
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, mqtt: {connect_timeout: 10m}, tls: {certificates: [%s]}}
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
	must.Succeed(t, d.leave())
}

func TestLongABlockReachesAClientThatWasStillConnectingDuringAnUpgrade(t *testing.T) {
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

func TestLongASilentConnectionDelaysNoDrainOrStopAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	l, silent := startWithSlowClient(t)
	l.upgrade()
	l.command("drain", "--host", "127.0.0.1", "--yes", "--wait", "--timeout", "1m")
	l.kill(syscall.SIGTERM)
	awaitClosed(t, silent)
	if code := l.awaitEnd(l.current()); code > 0 {
		t.Errorf("exit code %d of the new process", code)
	}
}

func TestLongTheOldProcessLogsThatTheNewOneHasExited(t *testing.T) {
	t.Parallel()
	l, silent := startWithSlowClient(t) // It keeps the old process running.
	l.upgrade()
	l.kill(syscall.SIGKILL)
	l.awaitLog("the new process has exited", "signal: killed")
	silent.Close()
}
