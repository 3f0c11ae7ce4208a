package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"
	"google.golang.org/grpc"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	migrationGuide  = "../docs/start/migrate.md"
	gossipGuide     = "../docs/guides/gossip.md"
	edgesGuide      = "../docs/guides/several-edges.md"
	hooksGuide      = "../docs/guides/hooks.md"
	restartGuide    = "../docs/guides/emqx-maintenance.md"
	loginGuide      = "../docs/guides/emqx-nodes.md" // The migration guide links to its ACL rules.
	guideNginxFile  = "../cmd/mqedge/importer/nginx/testdata/tcpstream.conf"
	journeyPassword = "open-sesame"

	releaseHeading    = "4. Let the old proxy release its ports"
	secondEdgeHeading = "Add a second edge"
)

// guideHost is a host of the migration guide. A directory stands for its file system.
type guideHost struct {
	*host
	t    *testing.T
	root string
}

func newGuideHosts(t *testing.T, n *internet) (all []guideHost) {
	roots := t.TempDir()
	for _, h := range n.hosts {
		g := guideHost{h, t, filepath.Join(roots, h.gossipAddr)}
		for _, dir := range []string{"etc/mqedge", "etc/nginx/certs", "var/log/nginx", "var/log/mqedge"} {
			must.Succeed(t, os.MkdirAll(filepath.Join(g.root, dir), 0o755))
		}
		all = append(all, g)
	}
	return all
}

// localize changes the paths and addresses of the guide to those of the test.
func (g guideHost) localize(text string) string {
	return strings.NewReplacer("/etc/", g.root+"/etc/", "/var/log/", g.root+"/var/log/", "10.0.0.", "10.77.0.").Replace(text)
}

func (g guideHost) read(path string) string {
	return string(must.Value(os.ReadFile(g.localize(path)))(g.t))
}

func (g guideHost) write(path, text string) { mustWrite(g.t, g.localize(path), []byte(text)) }

// openToAllUsers lets programs that do not run as root reach the host's files, whose own permissions then decide.
func (g guideHost) openToAllUsers() {
	must.Succeed(g.t, os.Chmod(filepath.Join(g.root, "../.."), 0o755))
}

// edit makes one of the manual edits of mqedge.yaml that the guide asks for.
func (g guideHost) edit(pattern, replacement string) {
	const file = "/etc/mqedge/mqedge.yaml"
	text, old := g.read(file), regexp.MustCompile(pattern)
	if !old.MatchString(text) {
		g.t.Fatalf("the file lacks %q:\n%s", pattern, text)
	}
	g.write(file, old.ReplaceAllString(text, replacement))
}

func (g guideHost) configureNginx(config string) {
	const main = "daemon off;\npid /var/log/nginx/pid;\nerror_log stderr;\nevents {}\n"
	g.write("/etc/nginx/nginx.conf", loadStream()+g.localize(main+config))
}

func (g guideHost) startNginx(config string) {
	g.configureNginx(config)
	runOther(g.t, g.command("nginx", "-e", "stderr", "-c", g.localize("/etc/nginx/nginx.conf")), g.localize("/var/log/nginx/pid"))
}

// importNginx converts a site on port 8883 without probing its brokers, and adds the test address of step 2.
func (g guideHost) importNginx() {
	g.console().run("mqedge import nginx /etc/nginx/nginx.conf > mqedge.yaml || test -s mqedge.yaml") // It may leave out a web root.
	g.edit(`0\.0\.0\.0:8883`, "[0.0.0.0:8883, 127.0.0.1:18883]")
}

// retireNginx takes step 4, and waits until nginx has exited and mqedge has its port.
func (g guideHost) retireNginx() {
	shell := g.console()
	shell.run(documentedCommands(g.t, migrationGuide, releaseHeading)[0])
	shell.await("test ! -e /var/log/nginx/pid")
	g.awaitSwitch()
}

func (g guideHost) awaitSwitch() { g.console().await("on_host ss -Hltp sport 8883", "mqedge") }

// returnToNginx takes the first two steps of the rollback.
func (g guideHost) returnToNginx(config string) {
	g.edit(`0\.0\.0\.0:8883, `, "")
	g.console().run("mqedge reload")
	g.startNginx(config)
}

// quotedInGuide returns the first inline code that contains a word, in one section of the migration guide.
func quotedInGuide(t *testing.T, heading, word string) string {
	t.Helper()
	prose := regexp.MustCompile("(?s)```.*?```").ReplaceAllString(guideSection(t, migrationGuide, heading), "")
	for _, code := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(prose, -1) {
		if strings.Contains(code[1], word) {
			return code[1]
		}
	}
	t.Fatalf("the guide quotes nothing with %q under %q", word, heading)
	return ""
}

// console returns a shell in /etc/mqedge. Its ssh runs a command in the other host's namespace and root directory. Its systemctl and emqx
// do nothing, because [guideHost.startService] and [guideNode] stand for the units, which have their own tests.
func (g guideHost) console() *console {
	functions := fmt.Sprintf(`
namespaces=%s program=%s roots=%s address=%s
on_host() { HOSTNAME=host${address##*.} ip netns exec "$namespaces-${address##*.}" "$@"; }
mqedge() { on_host "$program" "$@"; }
nginx() { on_host nginx -e stderr -c "$roots/$address/etc/nginx/nginx.conf" "$@"; }
mosquitto_pub() { on_host mosquitto_pub "$@"; }
chgrp() { shift; command chgrp "$(id -g)" "$@"; }
ssh() (
	relocate="s,$roots/$address,$roots/$1,g"
	address=$1 && shift
	export TAR_OPTIONS="--transform=$relocate"
	cd "$roots/$address" && eval "$(echo "$*" | sed "$relocate")"
)
scp() { ssh "$(echo "$2" | cut -d: -f1)" "cat > ${2#*:}" < "$1"; }
systemctl() { :; }
emqx() { :; }
`, g.of.name, mqedge, filepath.Dir(g.root), g.gossipAddr)
	placeholders := strings.NewReplacer("USER", "device", "PASSWORD", journeyPassword)
	adapt := func(command string) string { return functions + g.localize(placeholders.Replace(command)) }
	return &console{t: g.t, dir: g.localize("/etc/mqedge"), adapt: adapt}
}

// startService runs a file of /etc/mqedge as its unit does.
func (g guideHost) startService(file string) *edge { return g.startServiceWith(file, mqedge) }

// startServiceWith is startService with a command that stands for the program.
func (g guideHost) startServiceWith(file string, program ...string) *edge {
	e := newEdge(g.t, "")
	const withHostName = `hostname "$HOSTNAME" && exec "$@"`
	e.cmd.Path = "unshare"
	e.cmd.Args = append([]string{"unshare", "--uts", "sh", "-c", withHostName, "sh"}, program...)
	e.cmd.Args = append(e.cmd.Args, "run", "-c", g.localize("/etc/mqedge/"+file))
	e.cmd.Env = append(e.cmd.Env, "STATE_DIRECTORY="+e.dir, fmt.Sprint("HOSTNAME=host", g.number))
	g.adopt(e)
	e.launchWithoutEndpoints()
	return e
}

// guideNode stands for an EMQX node of the guide. It needs a password before it calls any hook, and reports logins below $SYS.
type guideNode struct {
	authChain
	on      guideHost
	cluster *broker.Cluster
	name    string
	ports   []int
	running []*broker.Node // Each port has a stand-in of its own.
}

func (n *guideNode) start() {
	for _, port := range n.ports {
		var self atomic.Pointer[broker.Node]
		o := broker.Options{Addr: fmt.Sprint("0.0.0.0:", port), ProxyProtocol: true, Authenticate: n.logIn, OnEvent: reportLogins(&self, n.name)}
		must.Succeed(n.on.t, n.on.do(func() error {
			node, err := n.cluster.Start(o)
			self.Store(node)
			return err
		}))
		n.on.t.Cleanup(self.Load().Close)
		n.running = append(n.running, self.Load())
	}
}

func (n *guideNode) stop() {
	for _, port := range n.running {
		port.Close()
	}
	n.running = nil
	n.hangUp()
}

func (n *guideNode) logIn(ctx context.Context, connect packets.Packet, client net.Addr) byte {
	if code := needPassword(ctx, connect, client); code != packets.CodeSuccess.Code {
		return code
	}
	return n.authenticate(ctx, connect, client)
}

// loadHooksAtAgent makes the node load its hooks from the process on its host.
func (n *guideNode) loadHooksAtAgent() {
	onHost := grpc.WithContextDialer(func(_ context.Context, address string) (net.Conn, error) { return n.on.dial(address) })
	n.t, n.emqxName, n.dialOptions = n.on.t, n.name, []grpc.DialOption{onHost}
	eventually(n.t, func() string {
		if hooks := n.loadHooksAt("127.0.0.1:9000"); !strings.Contains(hooks, "client.authenticate") {
			return fmt.Sprintf("%s gets the hooks %q", n.name, hooks)
		}
		return ""
	})
}

func needPassword(_ context.Context, connect packets.Packet, _ net.Addr) byte {
	if string(connect.Connect.Password) != journeyPassword {
		return packets.ErrBadUsernameOrPassword.Code
	}
	return packets.CodeSuccess.Code
}
