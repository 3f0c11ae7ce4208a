package e2e

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// instanceVariable makes a process of the test binary an instance with these addresses.
const instanceVariable = "MQEDGE_E2E_INSTANCE"

// instance is a process with brokers. Unlike a fake, it can be killed.
type instance struct {
	t         testing.TB
	addresses []string
	cmd       *exec.Cmd
	stdin     io.Closer
}

// kill sends SIGKILL.
func (i *instance) kill() {
	i.cmd.Process.Signal(syscall.SIGKILL) // it may have ended already
	i.stdin.Close()
	i.cmd.Wait()
}

// startInstance returns when the instance listens.
func startInstance(t testing.TB, addresses ...string) *instance {
	t.Helper()
	return startInstanceBy(t, exec.Command(os.Args[0]), addresses...)
}

func startInstanceBy(t testing.TB, cmd *exec.Cmd, addresses ...string) *instance {
	t.Helper()
	i := &instance{t: t, addresses: addresses, cmd: cmd}
	i.cmd.Env = append(os.Environ(), instanceVariable+"="+strings.Join(addresses, ","))
	i.cmd.Stderr = os.Stderr
	stdin, err := i.cmd.StdinPipe()
	must.Succeed(t, err)
	stdout, err := i.cmd.StdoutPipe()
	must.Succeed(t, err)
	i.stdin = stdin
	must.Succeed(t, i.cmd.Start())
	t.Cleanup(i.kill)
	if line, err := bufio.NewReader(stdout).ReadString('\n'); line != "listening\n" {
		t.Fatalf("the instance at %v said %q, %v", addresses, line, err)
	}
	return i
}

// serveInstance is the main function of an instance. It ends when its parent closes its standard input.
func serveInstance(addresses string) {
	for address := range strings.SplitSeq(addresses, ",") {
		if _, err := broker.Start(broker.Options{Addr: address, ProxyProtocol: true}); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
	}
	fmt.Println("listening")
	io.Copy(io.Discard, os.Stdin)
}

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
