package edge

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// successor is a program that takes a process's place as soon as a word is written to the file that is returned, and that ends
// when it is let go of or told to.
func successor(t *testing.T, then string) (o UpgradeOptions, say *os.File) {
	t.Helper()
	fifo := filepath.Join(t.TempDir(), "say")
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	say, err := os.OpenFile(fifo, os.O_RDWR, 0) // opens at once
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { say.Close() })
	shell := upgrade.Command{Path: "/bin/sh", Args: []string{"-c", "read word <" + fifo + "; echo serves >&4; " + then}}
	return UpgradeOptions{Command: shell, Within: time.Minute}, say
}

// handoverState returns the state that an upgrade would pass on, without sockets: the next edge opens its own.
func (h *harness) handoverState() []byte {
	h.t.Helper()
	state := handover.New("test")
	defer state.Close()
	h.life.mu.Lock()
	defer h.life.mu.Unlock()
	if err := h.components.Save(state); err != nil {
		h.t.Fatal(err)
	}
	h.components.Resume()
	state.Sockets = nil
	data, _, err := state.Encode()
	if err != nil {
		h.t.Fatal(err)
	}
	return data
}

func TestAProcessThatBeginsToDrainBeforeTheNewOneServesIsNotReplaced(t *testing.T) {
	h := startEdge(t, "drain: {delay: 1h}\n"+plainListener, Options{})
	o, say := successor(t, "exec cat <&3 >/dev/null")
	o.Serving = func(int) { t.Error("it gives way all the same") }
	upgraded := make(chan error, 1)
	go func() { upgraded <- h.Upgrade(t.Context(), o) }()
	testwait.Until(t, "the edge is frozen for the upgrade", func() bool { return h.upgrades.Frozen() })
	h.drain()
	testwait.Until(t, "the edge drains", func() bool { return h.life.draining.Load() })
	if _, err := say.WriteString("now\n"); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-upgraded:
		if !errors.Is(err, errDraining) {
			t.Errorf("%v; want %v", err, errDraining)
		}
	case <-time.After(testwait.Patience):
		t.Error("the new process is left to itself until the drain is over")
		h.stop()
		<-upgraded
	}
}

func TestAnUpgradeFailsIfTheNewProcessEndsBeforeItsHello(t *testing.T) {
	testneed.Linux(t, "the handover of connections")
	h := startEdge(t, plainListener, Options{})
	o, say := successor(t, "exit 9")
	o.Serving = func(int) { t.Error("the old process has given way") }
	must.Value(say.WriteString("now\n"))(t)
	if err := h.Upgrade(t.Context(), o); err == nil || h.upgrades.Running() {
		t.Errorf("Upgrade = %v, running %v; want an error and the end of the upgrade", err, h.upgrades.Running())
	}
}

const plainListener = `
listeners: {plain: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo}}
upstreams: {echo: {endpoints: [{address: ECHO}]}}
admin: {bind: ""}
`
