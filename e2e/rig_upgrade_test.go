package e2e

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// upgradable is a mqedge process that can be upgraded, and the processes that replace it.
type upgradable struct {
	*edge
	binary string // the program of all processes
	pids   []int  // of the processes after upgrades
}

// startUpgradable is start with a copy of the program that a test can replace.
func startUpgradable(t testing.TB, config string) *upgradable {
	t.Helper()
	return startUpgradableWith(t, mqedge, config)
}

// startUpgradableWith is startUpgradable with another build of mqedge.
func startUpgradableWith(t testing.TB, program, config string) *upgradable {
	t.Helper()
	l := newUpgradable(t, config)
	l.install(program)
	l.launch()
	l.awaitReady()
	return l
}

// newUpgradable prepares a process without starting it. A test can change l.cmd, then call launch and awaitReady.
func newUpgradable(t testing.TB, config string) *upgradable {
	t.Helper()
	must.Succeed(t, adoptOrphans())
	l := &upgradable{edge: newEdge(t, config)}
	l.binary = filepath.Join(t.TempDir(), "mqedge")
	l.install(mqedge)
	l.cmd.Path, l.cmd.Args[0] = l.binary, l.binary
	return l
}

// launch starts the first process. With pipes from os/exec, waiting for it would also wait for later processes, which inherit them.
func (l *upgradable) launch() {
	l.t.Helper()
	var copying sync.WaitGroup
	l.t.Cleanup(func() { // runs after the processes were stopped
		finishes(l.t, "the output of mqedge", copying.Wait)
		if l.t.Failed() && l.cmd.Process != nil {
			l.t.Logf("processes: %d, %v", l.cmd.Process.Pid, l.pids)
		}
	})
	pipe := func(to *testlog.Buffer) *os.File {
		out, in, err := os.Pipe()
		must.Succeed(l.t, err)
		copying.Go(func() {
			io.Copy(to, out)
			out.Close()
		})
		return in
	}
	stdout := pipe(l.stdout)
	defer stdout.Close() // also if the start fails, or the copying would never end
	stderr := pipe(l.stderr)
	defer stderr.Close()
	l.cmd.Stdout, l.cmd.Stderr = stdout, stderr
	l.edge.launch()
	l.t.Cleanup(l.endLast) // runs before the cleanup of the first process
}

// install replaces the program atomically with another one. A hard link is much cheaper than a copy, and all processes share its pages.
func (l *upgradable) install(program string) {
	l.t.Helper()
	next := filepath.Join(l.t.TempDir(), "mqedge")
	must.Succeed(l.t, os.Link(program, next))
	must.Succeed(l.t, os.Rename(next, l.binary))
}

// current returns the id of the process that serves.
func (l *upgradable) current() int {
	if n := len(l.pids); n > 0 {
		return l.pids[n-1]
	}
	return l.cmd.Process.Pid
}

var upgradedTo = regexp.MustCompile(`msg="upgraded: .*pid=(\d+)`)

// upgraded waits for the end of an upgrade.
func (l *upgradable) upgraded() {
	l.t.Helper()
	eventually(l.t, func() string {
		found := upgradedTo.FindAllStringSubmatch(l.stderr.String(), -1)
		if len(found) <= len(l.pids) {
			return "not upgraded"
		}
		pid, _ := strconv.Atoi(found[len(l.pids)][1])
		l.pids = append(l.pids, pid)
		return ""
	})
}

func (l *upgradable) upgrade() {
	l.t.Helper()
	l.kill(syscall.SIGUSR2)
	l.upgraded()
}

// upgradeTo upgrades to a program, and waits until the previous process has ended.
func (l *upgradable) upgradeTo(program string) {
	l.t.Helper()
	previous := l.current()
	l.install(program)
	l.upgrade()
	if previous == l.cmd.Process.Pid {
		l.exit()
	} else {
		l.awaitEnd(previous)
	}
}

func (l *upgradable) kill(s syscall.Signal) {
	l.t.Helper()
	must.Succeed(l.t, syscall.Kill(l.current(), s))
}

// awaitEnd waits for the end of a later process and returns its exit code, or -1 if it is unknown.
func (l *upgradable) awaitEnd(pid int) (code int) {
	l.t.Helper()
	eventually(l.t, func() string {
		var status syscall.WaitStatus
		got, err := syscall.Wait4(pid, &status, syscall.WNOHANG, nil)
		if errors.Is(err, syscall.ECHILD) && syscall.Kill(pid, 0) != nil {
			code = -1 // the old process has waited for it
			return ""
		}
		if got != pid {
			return fmt.Sprintf("process %d has not ended", pid)
		}
		code = status.ExitStatus()
		return ""
	})
	return code
}

// endLast stops all later processes.
func (l *upgradable) endLast() {
	if len(l.pids) == 0 {
		return
	}
	for _, pid := range l.pids {
		syscall.Kill(pid, syscall.SIGTERM)
	}
	select {
	case <-l.ended: // it ends by itself after the upgrade
	case <-time.After(patience()):
		l.t.Errorf("the first process is still running %v after the upgrade", patience())
	}
	for _, pid := range l.pids {
		if code := l.awaitEnd(pid); code > 0 {
			l.t.Errorf("exit code %d of process %d after SIGTERM", code, pid)
		}
	}
}
