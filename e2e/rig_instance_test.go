package e2e

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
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

// kill sends SIGKILL.
func (i *instance) kill() {
	i.cmd.Process.Signal(syscall.SIGKILL) // it may have ended already
	i.stdin.Close()
	i.cmd.Wait()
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
