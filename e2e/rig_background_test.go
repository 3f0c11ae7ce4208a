package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// job is a command that runs while the test goes on, like a job of a shell.
type job struct {
	t              testing.TB
	cmd            *exec.Cmd
	stdout, stderr testlog.Buffer
	ended          chan struct{}
}

// startJob starts a command in a process group of its own, which is killed at the end of the test.
func startJob(t testing.TB, cmd *exec.Cmd) *job {
	t.Helper()
	j := &job{t: t, cmd: cmd, ended: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &j.stdout, &j.stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must.Succeed(t, cmd.Start())
	orphans.watch(t, cmd.Process)
	go func() {
		defer close(j.ended)
		cmd.Wait() // wantExit reads the result.
	}()
	t.Cleanup(func() {
		if !isClosed(j.ended) {
			syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
			finishes(t, "the command", func() { <-j.ended })
		}
	})
	return j
}

// startLine starts an mqedge command as it is typed into a shell.
func startLine(t testing.TB, line string) *job {
	t.Helper()
	cmd := exec.Command("sh", "-c", "exec "+line)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(mqedge)+":"+os.Getenv("PATH"), "GORACE=atexit_sleep_ms=0")
	return startJob(t, cmd)
}

// begin starts a command such as "drain n1 --wait" with the admin address of e.
func (e *edge) begin(line string) *job {
	e.t.Helper()
	name, arguments, _ := strings.Cut(line, " ")
	return startLine(e.t, fmt.Sprintf("mqedge %s --admin %s %s", name, e.admin, arguments))
}

func (j *job) output() string { return j.stdout.String() + j.stderr.String() }

// await waits for a condition, which must hold before the command ends.
func (j *job) await(what string, condition func() bool) {
	j.t.Helper()
	eventually(j.t, func() string {
		if isClosed(j.ended) {
			j.t.Fatalf("the command ended with exit code %d while the test waited for %s:\n%s", j.cmd.ProcessState.ExitCode(), what, j.output())
		}
		if !condition() {
			return fmt.Sprintf("still waiting for %s:\n%s", what, j.output())
		}
		return ""
	})
}

// awaitLine waits until the running command has written a line with all words to standard error.
func (j *job) awaitLine(words ...string) {
	j.t.Helper()
	j.await(fmt.Sprintf("a line with %q", words), func() bool {
		return slices.ContainsFunc(strings.Split(j.stderr.String(), "\n"), func(line string) bool { return containsAll(line, words) })
	})
}

// interrupt signals the whole process group, as Ctrl-C does.
func (j *job) interrupt() {
	j.t.Helper()
	must.Succeed(j.t, syscall.Kill(-j.cmd.Process.Pid, syscall.SIGINT))
}

// wantExit waits for the end of the command, and checks its exit code and parts of its output.
func (j *job) wantExit(want int, parts ...string) {
	j.t.Helper()
	if !finishes(j.t, "the command", func() { <-j.ended }) {
		j.t.Fatalf("its output so far:\n%s", j.output())
	}
	j.t.Logf("%s\n%s", j.cmd, j.output())
	if code := j.cmd.ProcessState.ExitCode(); code != want || !containsAll(j.output(), parts) {
		j.t.Fatalf("the command above ended with exit code %d, want %d and %q", code, want, parts)
	}
}

// follow starts the command that the output suggests on a line of its own, which begins with the prefix.
func (j *job) follow(prefix string) *job {
	j.t.Helper()
	for line := range strings.Lines(j.output()) {
		if strings.HasPrefix(strings.TrimSpace(line), prefix) {
			return startLine(j.t, line)
		}
	}
	j.t.Fatalf("the output does not suggest %q:\n%s", prefix, j.output())
	return nil
}
