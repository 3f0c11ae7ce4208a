package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestUnderSystemdTheNewProcessHasTheSameParent(t *testing.T) {
	for name, c := range map[string]struct{ socket, parent string }{
		"elsewhere":     {"", fmt.Sprint(os.Getpid())},
		"under systemd": {"/nonexistent", fmt.Sprint(os.Getppid())},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("NOTIFY_SOCKET", c.socket)
			s, _ := startSuccessor(t, nil)
			defer s.Abandon()
			if err := s.Serves(t.Context()); err != nil {
				t.Fatal(err)
			}
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid()))
			if err != nil || !strings.Contains(string(status), "\nPPid:\t"+c.parent+"\n") {
				t.Errorf("want parent %s: %v\n%s", c.parent, err, status)
			}
		})
	}
}

func TestTheEndOfAProcessIsNoticedWithoutAHandle(t *testing.T) {
	cmd := exec.Command("cat")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		awaitEnd(-1, cmd.Process.Pid)
		close(ended)
	}()
	select {
	case <-ended:
		t.Error("it ended early")
	case <-time.After(150 * time.Millisecond):
	}
	in.Close()
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-ended:
	case <-time.After(testwait.Patience):
		t.Error("not noticed")
	}
}
