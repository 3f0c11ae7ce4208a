package e2e

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"
	"golang.org/x/term"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// screen is a program in a pseudo terminal.
type screen struct {
	t      testing.TB
	cmd    *exec.Cmd
	pty    *os.File
	tty    *os.File
	before *term.State
	out    *testlog.Buffer
}

func startInTerminal(t testing.TB, cmd *exec.Cmd, size pty.Winsize, environment ...string) *screen {
	t.Helper()
	s := &screen{t: t, cmd: cmd, out: &testlog.Buffer{}}
	var err error
	s.pty, s.tty, err = pty.Open()
	must.Succeed(t, err)
	s.resize(size)
	s.before, err = term.GetState(int(s.tty.Fd()))
	must.Succeed(t, err)
	s.cmd.Stdin, s.cmd.Stdout, s.cmd.Stderr = s.tty, s.tty, s.tty
	s.cmd.Env = append(append(os.Environ(), "TERM=xterm-256color", "NO_COLOR="), environment...)
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must.Succeed(t, s.cmd.Start())
	read := make(chan struct{})
	go func() {
		defer close(read)
		io.Copy(s.out, s.pty) // until the other side is closed
	}()
	t.Cleanup(func() {
		s.cmd.Process.Kill() // it may have ended
		s.tty.Close()
		finishes(t, "the output of the terminal", func() { <-read })
		s.pty.Close()
	})
	return s
}

func (s *screen) resize(size pty.Winsize) {
	s.t.Helper()
	must.Succeed(s.t, pty.Setsize(s.pty, &size))
}

func (s *screen) shows(text string) {
	s.t.Helper()
	eventually(s.t, func() string {
		if got := s.out.String(); !strings.Contains(got, text) {
			return fmt.Sprintf("%q is not in %q", text, got[max(0, len(got)-2000):])
		}
		return ""
	})
}
