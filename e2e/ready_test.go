package e2e

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testport"
)

const oneUpstream = "listeners:\n  front: {bind: 127.0.0.1:0, protocol: %s, upstream: %s}\nupstreams:\n  %[2]s: {endpoints: %s, %s}\n"

func TestTheActiveCheckDecidesAboutTheReadinessWithoutItsInterval(t *testing.T) {
	t.Parallel()
	node, checked := startFake(t, acknowledge), testport.Reserve(t)
	check := fmt.Sprintf("health: {active: {type: tcp, interval: 1h, port: %v}}", portOf(t, checked))
	e := start(t, fmt.Sprintf(oneUpstream, "mqtt", "emqx", endpoints(node.address()), check))
	e.awaitUnreached(node.address())
	startFakeAt(t, checked, swallow)
	e.awaitReadyz()
}

func TestAnEdgeWithHooksIsReadyWithoutAProvider(t *testing.T) {
	t.Parallel()
	start(t, fmt.Sprintf(oneUpstream, "grpc", "hooks", endpoints(testport.Reserve(t)), "exhook: {}")).mustBeReady("without a provider")
}

func TestAnEdgeStaysReadyAcrossAReloadAndAnUpgradeWhileEMQXIsDown(t *testing.T) {
	t.Parallel()
	l := startUpgradable(t, fmt.Sprintf(oneUpstream, "mqtt", "old", endpoints(startFake(t, acknowledge).address()), ""))
	l.awaitReadyz()
	l.reload(fmt.Sprintf(oneUpstream, "mqtt", "new", endpoints(testport.Reserve(t)), ""))
	l.mustBeReady("after the reload")
	l.upgrade()
	l.awaitReady()
	l.mustBeReady("after the upgrade")
}
