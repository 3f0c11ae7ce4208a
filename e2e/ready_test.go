package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testport"
)

const oneUpstream = "listeners:\n  front: {bind: 127.0.0.1:0, protocol: %s, upstream: %s}\nupstreams:\n  %[2]s: {endpoints: %s, %s}\n"

// mustBeReady checks that the next answer of /readyz is 200.
func (e *edge) mustBeReady(when string) {
	e.t.Helper()
	if status, body, err := e.request("GET", "/readyz", ""); status != 200 {
		e.t.Fatalf("/readyz %s: %d %s %v", when, status, body, err)
	}
}

// awaitUnreached waits until /readyz names the endpoint that has failed. It must not answer 200 meanwhile.
func (e *edge) awaitUnreached(address string) {
	e.t.Helper()
	eventually(e.t, func() string {
		status, body, err := e.request("GET", "/readyz", "")
		if status == 200 {
			e.t.Fatalf("/readyz answers 200 although no endpoint has worked: %s", body)
		}
		if !strings.Contains(body, "no endpoint that has worked yet ("+address) {
			return fmt.Sprintf("/readyz: %d %s %v", status, body, err)
		}
		return ""
	})
}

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
