package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/demo/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	migrationGuide  = "../docs/start/migrate.md"
	journeyPassword = "open-sesame"
)

// guideHost is a host of the migration guide. A directory stands for its file system.
type guideHost struct {
	*host
	t    *testing.T
	root string
}

func newGuideHost(t *testing.T, h *host) guideHost {
	g := guideHost{h, t, t.TempDir()}
	for _, dir := range []string{"etc/mqedge", "etc/nginx/certs", "var/log/nginx", "var/log/mqedge"} {
		must.Succeed(t, os.MkdirAll(filepath.Join(g.root, dir), 0o755))
	}
	return g
}

// localize changes the paths and addresses of the guide to those of the test.
func (g guideHost) localize(text string) string {
	return strings.NewReplacer("/etc/", g.root+"/etc/", "/var/log/", g.root+"/var/log/", "10.0.0.", "10.77.0.").Replace(text)
}

func (g guideHost) read(path string) string {
	return string(must.Value(os.ReadFile(g.localize(path)))(g.t))
}

func (g guideHost) write(path, text string) { mustWrite(g.t, g.localize(path), []byte(text)) }

// console returns a shell in /etc/mqedge. Its ssh only unpacks an archive on the other host, and its systemctl does nothing, because
// [guideHost.startService] stands for the units, which have their own tests.
func (g guideHost) console(other guideHost) *console {
	functions := fmt.Sprintf(`
on_host() { ip netns exec %[1]s "$@"; }
mqedge() { on_host %[2]s "$@"; }
nginx() { on_host nginx -e stderr -c %[3]s/etc/nginx/nginx.conf "$@"; }
mosquitto_pub() { on_host mosquitto_pub "$@"; }
chgrp() { shift; command chgrp "$(id -g)" "$@"; }
ssh() { shift; "$@" --transform 's,%[3]s,%[4]s,'; }
systemctl() { :; }
`, g.namespace, mqedge, g.root, other.root)
	placeholders := strings.NewReplacer("USER", "device", "PASSWORD", journeyPassword)
	adapt := func(command string) string { return functions + g.localize(placeholders.Replace(command)) }
	return &console{t: g.t, dir: g.localize("/etc/mqedge"), adapt: adapt}
}

// startService runs a file of /etc/mqedge as its unit does.
func (g guideHost) startService(file string) *edge {
	e := newEdge(g.t, "")
	const withHostName = `hostname "$HOSTNAME" && exec "$@"`
	e.cmd.Path = "unshare"
	e.cmd.Args = []string{"unshare", "--uts", "sh", "-c", withHostName, "sh", mqedge, "run", "-c", g.localize("/etc/mqedge/" + file)}
	e.cmd.Env = append(e.cmd.Env, "STATE_DIRECTORY="+e.dir, fmt.Sprint("HOSTNAME=host", g.number))
	g.adopt(e)
	e.launchWithoutEndpoints()
	return e
}

// guideCluster stands for the five nodes of the guide. They have three ports each, need a password, and report logins below $SYS.
type guideCluster struct {
	on      guideHost
	cluster *broker.Cluster
	ports   map[int][]*broker.Node // By the number of the node.
}

func guideNodeName(number int) string { return fmt.Sprintf("emq%d@127.0.0.1", number) }

func startGuideCluster(on guideHost) *guideCluster {
	c := &guideCluster{on: on, cluster: broker.NewCluster(), ports: make(map[int][]*broker.Node)}
	for number := 1; number <= 5; number++ {
		c.restart(number)
	}
	return c
}

func guidePorts(number int) []int { return []int{21870 + number, 21880 + number, 21890 + number} }

func (c *guideCluster) restart(number int) {
	for _, port := range c.ports[number] {
		port.Close()
	}
	c.ports[number] = nil
	for _, port := range guidePorts(number) {
		c.ports[number] = append(c.ports[number], c.startPort(guideNodeName(number), port))
	}
}

func (c *guideCluster) startPort(name string, port int) *broker.Node {
	var self atomic.Pointer[broker.Node]
	o := broker.Options{Addr: fmt.Sprint("0.0.0.0:", port), ProxyProtocol: true, Authenticate: needPassword, OnEvent: reportLogins(&self, name)}
	must.Succeed(c.on.t, c.on.do(func() error {
		node, err := c.cluster.Start(o)
		self.Store(node)
		return err
	}))
	c.on.t.Cleanup(self.Load().Close)
	return self.Load()
}

func needPassword(_ context.Context, connect packets.Packet, _ net.Addr) byte {
	if string(connect.Connect.Password) != journeyPassword {
		return packets.ErrBadUsernameOrPassword.Code
	}
	return packets.CodeSuccess.Code
}
