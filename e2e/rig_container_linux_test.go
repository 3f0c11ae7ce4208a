package e2e

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testport"
)

const waitsToTakeOver = "another container serves; waiting to take over"

// containerHost runs each mqedge as process 1 of a PID namespace, with a shared directory for the state.
type containerHost struct {
	t      *testing.T
	volume string
	admin  string
	config string
	keys   string // for gossip
}

func newContainerHost(t *testing.T, config string) *containerHost {
	t.Helper()
	testneed.Feature(t, "namespaces", tryPIDNamespace)
	admin := testport.Reserve(t)
	return &containerHost{t: t, volume: t.TempDir(), admin: admin, config: fmt.Sprintf("admin: {bind: %q}\n%s", admin, config)}
}

func (h *containerHost) launch(changes ...func(*edge)) *edge {
	h.t.Helper()
	e := newEdge(h.t, h.config)
	mustWrite(h.t, e.path("keys"), []byte(h.keys))
	e.cmd.Env = append(e.cmd.Env, "MQEDGE_IMAGE_STATE_DIRECTORY="+h.volume)
	e.cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID
	for _, change := range changes {
		change(e)
	}
	e.launch()
	return e
}

func (h *containerHost) serving(changes ...func(*edge)) *edge {
	h.t.Helper()
	e := h.launch(changes...)
	e.awaitReady()
	return e
}

func (h *containerHost) waiting(changes ...func(*edge)) *edge {
	h.t.Helper()
	e := h.launch(changes...)
	e.awaitLog(waitsToTakeOver)
	return e
}

// command runs a command against the serving container, and checks its exit code and its output.
func (h *containerHost) command(name string, wantCode int, want ...string) {
	h.t.Helper()
	stdout, stderr, code := run(h.t, name, "--admin", h.admin)
	if code != wantCode || !containsAll(stdout+stderr, want) {
		h.t.Fatalf("mqedge %s: exit code %d, want %d and %q:\n%s%s", name, code, wantCode, want, stdout, stderr)
	}
}

// replace starts another container, and returns it when the old one has exited.
func (h *containerHost) replace(old *edge, changes ...func(*edge)) *edge {
	h.t.Helper()
	next := h.waiting(changes...)
	h.command("upgrade", 0, "upgraded")
	expectExit(old, 0)
	next.awaitReady()
	return next
}

// tryPIDNamespace shows whether the host and the user can start a process in a PID namespace of its own.
func tryPIDNamespace() error {
	cmd := exec.Command("true")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("cannot create a PID namespace, which needs root: %w", err)
	}
	return nil
}
