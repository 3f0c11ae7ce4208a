//go:build emqx && linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	// bootLimit is how long a node may take to start on a busy host.
	bootLimit = 3 * time.Minute

	// licenceVariable is passed on to the nodes if it is set.
	licenceVariable = "EMQX_LICENSE__KEY"

	// EMQX's built-in database has only the user of the edge. It leaves all others to the hook servers.
	edgeUser     = "mqedge"
	edgePassword = "staple-of-the-edge"
	emqxUsers    = "user_id,password,is_superuser\n" + edgeUser + "," + edgePassword + ",false\n"

	// emqxACL has the rules that init prints, and allows nothing else except the topics of the test's clients.
	emqxACL = `{allow, {user, "mqedge"}, publish, ["mqedge/delivery/#", "$SYS/mqedge/#"]}.
{allow, {user, "mqedge"}, subscribe, ["mqedge/delivery/#", "$SYS/mqedge/#", "$SYS/brokers/+/clients/+/connected"]}.
{allow, {user, "device"}, all, ["+"]}.
{deny, all}.
`
)

// These patterns match the output of EMQX 5.8 to 6.3.
var (
	emqxStarted       = regexp.MustCompile(`(?m)^(EMQX.*) is running now!`)
	singleNodeLicence = regexp.MustCompile(`(?m)^type +: community`)
	connectedClient   = regexp.MustCompile(`(?m)^Client\(([^,]+),.* peername=([^,]+),.* connected=true`)
)

// emqxContainer is a node of real EMQX.
type emqxContainer struct {
	liveNode
	container string
	version   string // Such as "EMQX 5.8.9".
}

// startEMQXContainer starts a node that calls its hooks at hookAddress, and waits until it runs. After a failure it shows the node's log.
func startEMQXContainer(t testing.TB, network *privateNetwork, image, hookAddress string) *emqxContainer {
	t.Helper()
	n := &emqxContainer{container: network.createContainer(image,
		"-e", licenceVariable,
		"-e", "EMQX_NODE__COOKIE=cookie-"+runID,
		"-e", "EMQX_TELEMETRY__ENABLE=false", // EMQX Enterprise 5.8 has no telemetry, and ignores the variable.
		"-e", `EMQX_LISTENERS__TCP__DEFAULT__BIND="0.0.0.0:1883"`, // The hardened security profile would bind to loopback.
		"-e", "EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true",
		"-e", "EMQX_AUTHENTICATION=[{mechanism = password_based, backend = built_in_database}]",
		"-e", fmt.Sprintf(`EMQX_EXHOOK__SERVERS=[{name = hooks, url = "http://%s", failed_action = deny, auto_reconnect = 2s}]`, hookAddress),
	)}
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := dockerCommand(context.Background(), "logs", "--tail", "30", n.container).CombinedOutput()
			t.Logf("the last log lines of the EMQX node %s:\n%s", n.host, log)
		}
	})
	n.writeEtc(t, "auth-built-in-db-bootstrap.csv", emqxUsers)
	n.writeEtc(t, "acl.conf", emqxACL)
	mustDocker(t, "start", n.container)
	n.host = n.inspect(t, "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}")
	n.tcp = net.JoinHostPort(n.host, "1883")
	n.awaitStart(t)
	return n
}

// writeEtc writes a file into EMQX's configuration directory.
func (n *emqxContainer) writeEtc(t testing.TB, name, text string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	mustWrite(t, file, []byte(text))
	must.Succeed(t, os.Chmod(file, 0o644)) // EMQX's user must be able to read it, whatever the umask is.
	mustDocker(t, "cp", file, n.container+":/opt/emqx/etc/"+name)
}

func (n *emqxContainer) inspect(t testing.TB, template string) string {
	t.Helper()
	return mustDocker(t, "inspect", "--format", template, n.container)
}

// awaitStart reads the log, because a node opens its listeners before it has loaded its authenticators and its licence.
func (n *emqxContainer) awaitStart(t testing.TB) {
	t.Helper()
	within(t, bootLimit, func() string {
		if n.inspect(t, "{{.State.Running}}") != "true" {
			t.Fatalf("the container ended with exit code %s before EMQX had started", n.inspect(t, "{{.State.ExitCode}}"))
		}
		found := emqxStarted.FindStringSubmatch(mustDocker(t, "logs", n.container))
		if found == nil {
			return "EMQX has not logged that it is running"
		}
		n.version = found[1]
		return ""
	})
}

// ctl returns the output of emqx ctl. It ignores the exit code, which in EMQX 5.8 is 0 after a failed join, and 1 after a list of clients.
func (n *emqxContainer) ctl(t testing.TB, args ...string) string {
	ctx, cancel := context.WithTimeout(t.Context(), bootLimit)
	defer cancel()
	out, _ := dockerCommand(ctx, append([]string{"exec", n.container, "emqx", "ctl"}, args...)...).CombinedOutput()
	return string(out)
}

// needsLicenceForCluster reports whether the node has the default licence of EMQX 5.9 and later, with which no other node can join it.
// The open source edition lacks this command.
func (n *emqxContainer) needsLicenceForCluster(t testing.TB) bool {
	return singleNodeLicence.MatchString(n.ctl(t, "license", "info"))
}

// join makes the node a member of the other one's cluster.
func (n *emqxContainer) join(t testing.TB, other *emqxContainer) {
	t.Helper()
	if out := n.ctl(t, "cluster", "join", "emqx@"+other.host); !strings.Contains(out, "Join the cluster successfully") {
		t.Fatalf("the nodes do not form a cluster: %s", out)
	}
}

// clients returns the address that the node reports for each of its connected clients, by client id.
func (n *emqxContainer) clients(t testing.TB) map[string]string {
	t.Helper()
	list := n.ctl(t, "clients", "list")
	t.Logf("the clients of the EMQX node %s:\n%s", n.host, list)
	addresses := make(map[string]string)
	for _, found := range connectedClient.FindAllStringSubmatch(list, -1) {
		addresses[found[1]] = found[2]
	}
	return addresses
}

// awaitLogin waits until the node accepts a user who connects without an edge, and only with the right password. A node restarts its
// listeners after it has joined a cluster, and then accepts everybody for a moment.
func (n *emqxContainer) awaitLogin(t testing.TB, user, password string) {
	t.Helper()
	within(t, bootLimit, func() string {
		if err := n.logIn(user, "wrong"); !errors.Is(err, errBadCredentials) {
			return fmt.Sprintf("the EMQX node %s does not refuse a wrong password; the login ended with the error %v", n.host, err)
		}
		if err := n.logIn(user, password); err != nil {
			return fmt.Sprintf("the EMQX node %s does not accept the user %s: %v", n.host, user, err)
		}
		return ""
	})
}

func (n *emqxContainer) logIn(user, password string) error {
	c, err := net.DialTimeout("tcp", n.tcp, patience())
	if err != nil {
		return err
	}
	io.WriteString(c, directHeader) // After an error, the login fails too.
	return logIn(c, loginOf(uniqueName("direct"), user, password))
}
