package e2e

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// orphans is the guard of this process. TestMain starts it.
var orphans *orphanGuard

// orphanGuard kills the process groups of tests that are interrupted, time out or crash, and so run no cleanups. Ctrl-C does not reach
// those groups, and their edges would go on dialling ports that later runs use. A parent-death signal would not reach the processes that
// an upgrade starts.
type orphanGuard struct {
	dir      string // It has an empty file for each group, which is named after its id.
	shell    *exec.Cmd
	lifeline io.Closer // The kernel closes it when this process ends.
}

// startOrphanGuard starts a guard that keeps its list in a new directory.
func startOrphanGuard(dir string) (*orphanGuard, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	shell := exec.Command("sh", "-c", `read -r nothing; for group in $(ls); do kill -s KILL -- "-$group"; done`)
	shell.Dir = dir
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // It has to survive Ctrl-C.
	lifeline, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	return &orphanGuard{dir, shell, lifeline}, shell.Start()
}

// watch covers the group that a process leads, until the test ends.
func (g *orphanGuard) watch(t testing.TB, leader *os.Process) {
	t.Helper()
	file := filepath.Join(g.dir, strconv.Itoa(leader.Pid))
	mustWrite(t, file, nil)
	t.Cleanup(func() { os.Remove(file) })
}

// stop has the same effect as the end of this process, and waits for the guard.
func (g *orphanGuard) stop() {
	g.lifeline.Close()
	g.shell.Wait() // It fails if a group has ended already.
}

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
