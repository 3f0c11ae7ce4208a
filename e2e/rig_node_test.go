package e2e

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// isWrongPassword reports whether the stand-ins refuse a password. They admit a login without any, so that the edge's checks and most
// devices of the tests need no credentials.
func isWrongPassword(password string) bool { return password != "" && password != journeyPassword }

// startPasswordProvider starts a hook server that refuses wrong passwords. The server of startProvider admits guests.
func startPasswordProvider(t testing.TB) *provider {
	t.Helper()
	p := &provider{hooks: []string{"client.authenticate"}}
	p.instead = func(_ grpc.ServerStream, method string, request []byte) ([]byte, error) {
		if method == "OnClientAuthenticate" && isWrongPassword(subjectField(request, passwordField)) {
			return []byte(denied), nil
		}
		return nil, nil
	}
	return p.start(t, testport.Reserve(t), nil)
}

// authChain decides about the logins at a node, as EMQX does. While the node has the hook client.authenticate, it calls that hook for every
// login and obeys the response. A failed call refuses the login, as with EMQX's default failed_action.
type authChain struct {
	t           testing.TB
	emqxName    string
	dialOptions []grpc.DialOption

	failsClosed  atomic.Bool  // Without the hook, the node refuses everybody instead of admitting everybody.
	ownPasswords atomic.Bool  // An earlier authenticator refuses wrong passwords, so the hook is not called for them.
	challenges   atomic.Int64 // How many of the edges' challenges the node has decided.

	mu            sync.RWMutex // A login holds it for reading, so that no hook call follows OnProviderUnloaded.
	url           string       // Where the node loads its hooks when it starts; "" for nowhere.
	caller        *emqx        // It is nil while the node has no hooks.
	authenticates bool         // The loaded hooks include client.authenticate.
}

// authenticate is for [broker.Options].
func (c *authChain) authenticate(_ context.Context, connect packets.Packet, _ net.Addr) byte {
	id := connect.Connect.ClientIdentifier
	if strings.Contains(id, "-challenge-") {
		defer c.challenges.Add(1)
	}
	if !c.admits(id, string(connect.Connect.Password)) {
		return packets.ErrBadUsernameOrPassword.Code
	}
	return packets.CodeSuccess.Code
}

func (c *authChain) admits(id, password string) bool {
	if c.ownPasswords.Load() && isWrongPassword(password) {
		return false
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.caller == nil || !c.authenticates {
		return !c.failsClosed.Load()
	}
	response, err := c.caller.authenticateWith(id, password)
	return err == nil && response == allowed
}

// loadHooks makes the node load its hooks at a relay, now and after each restart. It returns the response to OnProviderLoaded.
func (c *authChain) loadHooks(relay *edge) (hooks string) {
	c.t.Helper()
	return c.loadHooksAt(relay.addr("hooks"))
}

func (c *authChain) loadHooksAt(url string) (hooks string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.connect(url)
	hooks = c.caller.awaitLoad()
	c.authenticates = strings.Contains(hooks, "client.authenticate")
	return hooks
}

// loadHooksUnnoticed makes the node call a relay that has not seen it load its hooks, as after a change behind a virtual address.
func (c *authChain) loadHooksUnnoticed(relay *edge) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.connect(relay.addr("hooks"))
	c.authenticates = true
}

// connect needs c.mu. It keeps a connection to the same relay.
func (c *authChain) connect(url string) {
	if c.caller != nil && c.url == url {
		return
	}
	c.disconnect()
	c.url, c.caller = url, startEMQX(c.t, url, c.emqxName, insecure.NewCredentials(), c.dialOptions...)
}

// disconnect needs c.mu.
func (c *authChain) disconnect() {
	if c.caller != nil {
		c.caller.conn.Close()
		c.caller = nil
	}
}

// unloadHooks disables ExHook, as an operator does in EMQX's dashboard. The node tells its relay.
func (c *authChain) unloadHooks() {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.caller.unloadHooks()
	c.disconnect()
	c.url = ""
}

// hangUp closes the hook connection without a word, as a killed node does.
func (c *authChain) hangUp() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.disconnect()
}

// abandonConnection makes the node lose its hooks while the connection stays open, as when its host loses power.
func (c *authChain) abandonConnection() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.caller = nil
}

// awaitChallenges waits until the node has decided this many challenges since the start of the test.
func (c *authChain) awaitChallenges(want int64) {
	c.t.Helper()
	eventually(c.t, func() string {
		if got := c.challenges.Load(); got < want {
			return fmt.Sprintf("challenges at %s = %d, want %d", c.emqxName, got, want)
		}
		return ""
	})
}

// standInNode is an EMQX node that can have hooks, and can return at its addresses. It requires the PROXY protocol.
type standInNode struct {
	*broker.Node
	liveNode
	authChain
	name   string // The part of the name in EMQX before the @.
	backup bool
}

// startStandInNode starts a node without hooks.
func startStandInNode(t testing.TB, c *broker.Cluster, name, host string) *standInNode {
	t.Helper()
	n := &standInNode{t: t, name: name, emqxName: name + "@" + host}
	n.liveNode, n.Node = startStandIn(t, c, broker.Options{Addr: host + ":0", Authenticate: n.authenticate})
	return n
}

// Close kills the node.
func (n *standInNode) Close() {
	n.Node.Close()
	n.hangUp()
}

// restartIn kills the node if it runs, and starts it as a member of a cluster. If the node had hooks, it loads them before it opens its ports.
func (n *standInNode) restartIn(c *broker.Cluster) {
	n.t.Helper()
	n.Close()
	if n.url != "" {
		n.loadHooksAt(n.url)
	}
	must.Succeed(n.t, n.openPorts(c))
}

// restartWithoutHooks is restartIn for a node that does not reach its relay, so the relay hears nothing of the restart.
func (n *standInNode) restartWithoutHooks(c *broker.Cluster) {
	n.t.Helper()
	n.url = ""
	n.restartIn(c)
}

func (n *standInNode) openPorts(c *broker.Cluster) (err error) {
	n.Node, err = c.Start(broker.Options{Addr: n.tcp, WebSocketAddr: n.ws, ProxyProtocol: true, Authenticate: n.authenticate})
	if err == nil {
		n.t.Cleanup(n.Node.Close)
	}
	return err
}

// loadHooksAt makes nodes load their hooks at a relay.
func loadHooksAt(relay *edge, nodes ...*standInNode) {
	relay.t.Helper()
	for _, n := range nodes {
		n.loadHooks(relay)
	}
}
