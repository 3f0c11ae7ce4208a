package e2e

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// childOfInit is an init process such as tini: it passes signals to its child and ends with it.
const childOfInit = `"$0" "$@" & trap 'kill -USR2 $!' USR2; trap 'kill $!' TERM; while ! wait $!; do kill -0 $! 2>/dev/null || exit 0; done`

func TestAnUpgradeIsRefusedWhereItWouldEndTheContainer(t *testing.T) {
	t.Parallel()
	testneed.Feature(t, "namespaces", tryPIDNamespace)
	for want, init := range map[string]string{"mqedge is process 1 of a container": "", "parent is process 1 of a container": childOfInit} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			node := startFake(t, acknowledge)
			l := newUpgradable(t, fmt.Sprintf(upgrading, "0s", endpoints(node.address()), ""))
			if init != "" {
				l.cmd.Args = append([]string{"sh", "-c", init, l.binary}, l.cmd.Args[1:]...)
				l.cmd.Path = "/bin/sh"
			}
			l.cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID
			l.launch()
			l.awaitReady()
			d := mustConnect(t, l.addr("mqtt"), nil, "stays")
			l.kill(syscall.SIGUSR2)
			l.awaitLog("no upgrade", want)
			l.awaitMetric(`mqedge_upgrades_total{result="failed"}`, 1)
			must.Succeed(t, d.ping())
		})
	}
}
