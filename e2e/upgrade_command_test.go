package e2e

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheCommandUpgradesAndSaysHowItWent(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	config := fmt.Sprintf(upgrading, "0s", endpoints(node.address()), "")
	l := startUpgradable(t, config)
	command := func(code int, want ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), mqedge, "upgrade", "--admin", l.admin)
		out, _ := cmd.CombinedOutput() // the exit code says it as well
		if got := cmd.ProcessState.ExitCode(); got != code || !containsAll(string(out), want) {
			t.Errorf("exit code %d, want %d; it lacks %q:\n%s", got, code, want, out)
		}
	}
	d := mustConnect(t, l.addr("mqtt"), nil, "stays")
	for range 2 {
		command(0, "upgraded: 1 connection moved in ", " from "+l.binary+" serves, the same version as before")
		l.upgraded()
		must.Succeed(t, d.ping())
		if status, body, err := l.request("GET", "/api/v1/status", ""); !strings.Contains(body, `"state":"done"`) {
			t.Errorf("the new process reports no upgrade: %d %s %v", status, body, err)
		}
	}
	l.configure("listeners: {mqtt: {bindd: 127.0.0.1:0}}\n")
	command(1, "the upgrade failed: ", "mqedge.yaml:3:20: ", "bindd")
	l.configure(config)
	mustConnect(t, l.addr("mqtt"), nil, "after")
}

func TestAnUpgradeSaysHowToGetAPortThatTheOldProcessHas(t *testing.T) {
	t.Parallel()
	config := fmt.Sprintf(upgrading, "0s", endpoints(startFake(t, acknowledge).address()), "")
	l := startUpgradable(t, config)
	_, port, _ := net.SplitHostPort(l.addr("mqtt"))
	l.configure("listeners: {mqtt: {bind: '0.0.0.0:" + port + "', upstream: u}}\nupstreams: {u: {endpoints: [{address: '127.0.0.1:1'}]}}\n")
	out, err := exec.CommandContext(t.Context(), mqedge, "upgrade", "--admin", l.admin).CombinedOutput()
	if want := "because mqedge itself listens on " + l.addr("mqtt"); err == nil || !strings.Contains(string(out), want) {
		t.Errorf("%v; it lacks %q:\n%s", err, want, out)
	}
	if _, body, err := l.request("GET", "/api/v1/problems", ""); !strings.Contains(body, "a restart avoids this cause") {
		t.Errorf("the problems are %s, %v", body, err)
	}
}
