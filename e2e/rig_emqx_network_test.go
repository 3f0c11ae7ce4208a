//go:build emqx && linux

package e2e

import (
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// removeNetwork is a script that waits for the end of its input. Then it removes the network $1, the containers with the label $2, and
// their anonymous volumes. It ignores SIGPIPE, because the reader of its output may have ended.
const removeNetwork = `
trap '' PIPE
read -r nothing
for container in $(docker ps --all --quiet --filter "label=$2"); do docker rm --force --volumes "$container" || failed=1; done
for network in $(docker network ls --quiet --filter "name=$1"); do docker network rm "$network" || failed=1; done
exit "${failed:-0}"
`

// privateNetwork is a Docker network that only this host can reach, and that reaches only this host. No port has to be published, because
// the host connects to the containers' own addresses.
type privateNetwork struct {
	t    testing.TB
	name string // Also the name of its bridge.
	// A process removes everything when the last copy of this pipe is closed. So that also happens if the test is interrupted or times out.
	lifeline *os.File
}

// newPrivateNetwork creates a network, which is removed with its containers at the end of the test.
func newPrivateNetwork(t testing.TB) *privateNetwork {
	t.Helper()
	n := &privateNetwork{t: t, name: "mqedge" + runID} // The name of an interface has at most 15 characters.
	n.startRemover()
	n.create("network", "create", "--internal", "--opt", "com.docker.network.bridge.name="+n.name, n.name)
	return n
}

func (n *privateNetwork) startRemover() {
	n.t.Helper()
	input, lifeline, err := os.Pipe()
	must.Succeed(n.t, err)
	defer input.Close()
	n.lifeline = lifeline
	remover := exec.Command("sh", "-c", removeNetwork, "sh", n.name, n.label())
	remover.Env = append(os.Environ(), "DOCKER_HOST=unix://"+engineSocket, "DOCKER_CONTEXT=")
	remover.Stdin, remover.Stderr = input, os.Stderr
	remover.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // It has to survive Ctrl-C.
	must.Succeed(n.t, remover.Start())
	n.t.Cleanup(func() {
		lifeline.Close()
		if err := remover.Wait(); err != nil {
			n.t.Errorf("cannot remove the Docker network %s and its containers: %v", n.name, err)
		}
	})
}

func (n *privateNetwork) label() string { return ownerLabel + "=" + owner(n.t) }

// create runs a docker command that creates something. The command survives Ctrl-C and holds the lifeline, so that the removal comes later.
func (n *privateNetwork) create(args ...string) {
	n.t.Helper()
	cmd := dockerCommand(n.t.Context(), args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.ExtraFiles = []*os.File{n.lifeline}
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

// createContainer creates a container on the network without starting it.
func (n *privateNetwork) createContainer(image string, options ...string) (name string) {
	n.t.Helper()
	name = uniqueDockerName()
	args := append([]string{"create", "--pull", "never", "--name", name, "--network", n.name, "--label", n.label()}, options...)
	n.create(append(args, image)...)
	return name
}

// exposedAddress returns the address at which the containers reach a reserved loopback address of the host, once it is exposed.
func (n *privateNetwork) exposedAddress(target string) string {
	n.t.Helper()
	gateway := mustDocker(n.t, "network", "inspect", "--format", "{{(index .IPAM.Config 0).Gateway}}", n.name)
	return net.JoinHostPort(gateway, strconv.Itoa(portOf(n.t, target)))
}

// expose forwards connections from the containers to a reserved loopback address of the host.
func (n *privateNetwork) expose(target string) {
	n.t.Helper()
	config := net.ListenConfig{Control: n.bindToBridge}
	l := must.Value(config.Listen(n.t.Context(), "tcp", n.exposedAddress(target)))(n.t)
	acceptFake(n.t, l, func(c net.Conn) { forwardTo(target, c) }, func(net.Conn) bool { return false })
}

// bindToBridge hides a socket from other hosts. Binding to the bridge's address is not enough: Linux accepts it on every interface.
func (n *privateNetwork) bindToBridge(_, _ string, socket syscall.RawConn) (err error) {
	if failed := socket.Control(func(fd uintptr) { err = syscall.BindToDevice(int(fd), n.name) }); failed != nil {
		return failed
	}
	return err
}

// forwardTo relays between a connection and a target until one of them closes.
func forwardTo(target string, client net.Conn) {
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	var copying sync.WaitGroup
	copying.Go(func() {
		io.Copy(server, client)
		server.Close()
	})
	io.Copy(client, server)
	client.Close()
	copying.Wait()
}
