package e2e

import (
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAnInterruptedRunLeavesNoEdgeBehind(t *testing.T) {
	t.Parallel()
	guard := must.Value(startOrphanGuard(filepath.Join(t.TempDir(), "groups")))(t)
	defer guard.stop()
	l := startUpgradable(t, mqttTo("emqx", "endpoints: "+endpoints(startBroker(t).Addr())))
	guard.watch(t, l.cmd.Process)
	l.upgrade()
	l.exit()
	guard.stop()
	if code := l.awaitEnd(l.current()); code != -1 {
		t.Errorf("the process after the upgrade was not killed, but ended with %d", code)
	}
}
