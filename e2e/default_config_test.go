package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestReloadsAndUpgradesKeepTheDefaultConfigurationFile(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	config := fmt.Sprintf(upgrading, "0s", endpoints(node.address()), "")
	l := newUpgradable(t, config)
	l.cmd.Args = []string{l.binary, "run"}
	l.launch()
	l.awaitReady()
	l.awaitLog("using the default configuration file", "file=mqedge.yaml")
	d := mustConnect(t, l.addr("mqtt"), nil, "stays")

	if err := os.Remove(l.path("mqedge.yaml")); err != nil {
		t.Fatal(err)
	}
	if l.hup() {
		t.Error("the reload succeeded without the file")
	}
	l.awaitLog("mqedge.yaml:1:1", "cannot read the file")
	l.reload(config)

	l.upgrade()
	if err := d.ping(); err != nil {
		t.Fatal(err)
	}
	args, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", l.current()))
	if err != nil || !strings.HasSuffix(string(args), "\x00run\x00-c\x00mqedge.yaml\x00") {
		t.Errorf("the new process has the arguments %q (%v)", args, err)
	}
}
