package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// A network of hosts. Each host is a network namespace with two interfaces: gossip with address 10.77.0.N, and data with 10.78.0.N for
// MQTT. The bridges between them are in another namespace, so that hosts do not notice when they are disconnected.

const namespacePrefix = "mqedge-e2e-"

// etcNetns keeps one test from removing the empty /etc/netns while another creates a directory in it.
var etcNetns sync.Mutex

const tunDevice = "/dev/net/tun"

type internet struct {
	t       testing.TB
	name    string // prefix of its namespaces
	hosts   []*host
	bridges string
}

type host struct {
	of                     *internet
	namespace              string
	number                 int
	gossipAddr, brokerAddr string // addresses
	client                 *http.Client
}

// newInternet creates the namespaces, or skips the test if that is not possible. They are deleted at the end of the test. The next test
// run deletes those of a run that was killed.
func newInternet(t testing.TB, what string, hosts int) *internet {
	t.Helper()
	testneed.Program(t, "ip")
	n := &internet{t: t, name: fmt.Sprintf("%s%d-%s", namespacePrefix, os.Getpid(), what)}
	n.bridges = n.name + "-switch"
	testneed.Feature(t, "namespaces", n.createFirstBridge)
	n.ip("-n", n.bridges, "link", "set", "gossip", "up")
	for _, bridge := range []string{"data", "gossip-beyond", "data-beyond"} {
		n.ip("-n", n.bridges, "link", "add", bridge, "type", "bridge")
		n.ip("-n", n.bridges, "link", "set", bridge, "up")
	}
	for i := 1; i <= hosts; i++ {
		h := &host{
			of: n, number: i, namespace: fmt.Sprintf("%s-%d", n.name, i),
			gossipAddr: fmt.Sprintf("10.77.0.%d", i), brokerAddr: fmt.Sprintf("10.78.0.%d:1883", i),
		}
		n.hosts = append(n.hosts, h)
		h.client = &http.Client{Transport: &http.Transport{DialContext: h.dialContext, DisableKeepAlives: true}}
		etcNetns.Lock()
		err := os.MkdirAll(h.etc(), 0o755) // its files replace those in /etc for processes of the host
		etcNetns.Unlock()
		must.Succeed(t, err)
		h.resolve("")
		n.ip("netns", "add", h.namespace)
		n.ip("-n", h.namespace, "link", "set", "lo", "up")
		for net, bridge := range map[string]string{"77": "gossip", "78": "data"} {
			n.ip("-n", n.bridges, "link", "add", h.port(bridge), "type", "veth", "peer", "name", bridge, "netns", h.namespace)
			n.ip("-n", n.bridges, "link", "set", h.port(bridge), "master", bridge, "up")
			n.ip("-n", h.namespace, "address", "add", fmt.Sprintf("10.%s.0.%d/24", net, i), "dev", bridge)
			n.ip("-n", h.namespace, "link", "set", bridge, "up")
		}
	}
	return n
}

// createFirstBridge shows whether the host and the user can create what the network consists of.
func (n *internet) createFirstBridge() error {
	sweepNamespaces()
	n.t.Cleanup(func() {
		deleteNamespace(n.bridges)
		for _, h := range n.hosts {
			deleteNamespace(h.namespace)
		}
	})
	if out, err := exec.Command("ip", "netns", "add", n.bridges).CombinedOutput(); err != nil {
		return fmt.Errorf("cannot create network namespaces, which needs root: %w: %s", err, out)
	}
	if out, err := exec.Command("ip", "-n", n.bridges, "link", "add", "gossip", "type", "bridge").CombinedOutput(); err != nil {
		return fmt.Errorf("cannot create bridges in network namespaces: %w: %s", err, out)
	}
	return nil
}

func (n *internet) ip(args ...string) {
	n.t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		n.t.Fatalf("ip %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// port returns the name of the host's port at a bridge.
func (h *host) port(bridge string) string { return fmt.Sprintf("%s%d", bridge, h.number) }

// cut moves the host to a second bridge, either for gossip or for data. There it reaches only other hosts that were cut off.
func (h *host) cut(bridge string) {
	h.of.t.Helper()
	h.of.ip("-n", h.of.bridges, "link", "set", h.port(bridge), "master", bridge+"-beyond")
}

// mend undoes cut.
func (h *host) mend(bridge string) {
	h.of.t.Helper()
	h.of.ip("-n", h.of.bridges, "link", "set", h.port(bridge), "master", bridge)
}

// etc returns the folder that `ip netns exec` mounts over /etc.
func (h *host) etc() string { return filepath.Join("/etc/netns", h.namespace) }

// resolve replaces /etc/hosts for processes of the host.
func (h *host) resolve(lines string) {
	h.of.t.Helper()
	mustWrite(h.of.t, filepath.Join(h.etc(), "hosts"), []byte("127.0.0.1 localhost\n"+lines))
}

// command returns a command that runs on the host.
func (h *host) command(name string, args ...string) *exec.Cmd {
	return exec.Command("ip", append([]string{"netns", "exec", h.namespace, name}, args...)...)
}

// prepare is newEdge on the host, with the key file.
func (h *host) prepare(c *cluster, config string) *edge {
	h.of.t.Helper()
	e := c.prepare(config)
	h.adopt(e)
	return e
}

// adopt makes a process that has not started run on the host.
func (h *host) adopt(e *edge) {
	on := h.command(e.cmd.Path, e.cmd.Args[1:]...)
	e.cmd.Path, e.cmd.Args, e.client = on.Path, on.Args, h.client
}

// dial connects from the host.
func (h *host) dial(address string) (net.Conn, error) {
	return h.dialContext(context.Background(), "tcp", address)
}

func (h *host) dialContext(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = h.do(func() error {
		var err error
		conn, err = (&net.Dialer{Timeout: patience()}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// listen opens an address of the host.
func (h *host) listen(address string) *net.TCPListener {
	h.of.t.Helper()
	var l net.Listener
	must.Succeed(h.of.t, h.do(func() error {
		var err error
		l, err = net.Listen("tcp", address)
		return err
	}))
	h.of.t.Cleanup(func() { l.Close() })
	return l.(*net.TCPListener)
}

// do calls open on a thread in the namespace of the host. Sockets keep the namespace in which they were opened.
func (h *host) do(open func() error) error {
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // without unlocking, so that the thread ends with the goroutine
		file, err := os.Open(filepath.Join("/var/run/netns", h.namespace))
		if err == nil {
			defer file.Close()
			err = enterNetwork(file)
		}
		if err == nil {
			err = open()
		}
		result <- err
	}()
	return <-result
}

// awaitServed waits until a client on the host is accepted at the address.
func (h *host) awaitServed(address string) {
	h.of.t.Helper()
	eventually(h.of.t, func() string {
		conn, err := h.dial(address)
		if err == nil {
			defer conn.Close()
			_, err = introduce(conn, "c", 0)
		}
		if err != nil {
			return err.Error()
		}
		return ""
	})
}

// serves connects clients to the edge and returns how many of them each endpoint got.
func (h *host) serves(e *edge, clients int) (by map[string]int) {
	h.of.t.Helper()
	before := map[string]int{}
	for _, ep := range e.upstream("emqx").Endpoints {
		before[ep.Address] = ep.Connects - ep.Failures
	}
	for i := range clients {
		conn, err := h.dial(e.addr("mqtt"))
		must.Succeed(h.of.t, err)
		d, err := introduce(conn, fmt.Sprint("client-", i), 0)
		must.Succeed(h.of.t, err)
		must.Succeed(h.of.t, d.leave())
	}
	by = map[string]int{}
	for _, ep := range e.upstream("emqx").Endpoints {
		if got := ep.Connects - ep.Failures - before[ep.Address]; got > 0 {
			by[ep.Address] = got
		}
	}
	return by
}

// newStandby returns a host with a broker, and a function that makes a configuration for it.
func newStandby(t *testing.T, name string) (*host, func(bind string, freebind bool) string) {
	h := newInternet(t, name, 1).hosts[0]
	node := serveFake(t, h.listen("127.0.0.1:0"), acknowledge)
	return h, func(bind string, freebind bool) string {
		return fmt.Sprintf("listeners: {mqtt: {bind: [%s], freebind: %t, upstream: emqx}}\nupstreams: {emqx: {endpoints: %s}}\n",
			bind, freebind, endpoints(node.address()))
	}
}

func deleteNamespace(name string) {
	exec.Command("ip", "netns", "delete", name).Run() // it may not exist
	os.RemoveAll(filepath.Join("/etc/netns", name))
	etcNetns.Lock()
	defer etcNetns.Unlock()
	os.Remove("/etc/netns") // fails if there are others
}

// sweepNamespaces deletes namespaces of test runs that were killed.
func sweepNamespaces() {
	for _, folder := range []string{"/var/run/netns", "/etc/netns"} {
		left, _ := filepath.Glob(filepath.Join(folder, namespacePrefix+"*"))
		for _, path := range left {
			pid, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(path), namespacePrefix), "-")
			if _, err := strconv.Atoi(pid); err == nil {
				if _, err := os.Stat("/proc/" + pid); os.IsNotExist(err) {
					deleteNamespace(filepath.Base(path))
				}
			}
		}
	}
}
