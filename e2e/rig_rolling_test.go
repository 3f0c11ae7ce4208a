package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// restartScript stands for the operator's command. It notes its argument, and runs until the test gives it an exit code.
type restartScript struct {
	t        testing.TB
	dir      string
	codes    *os.File // A named pipe.
	expected []string // The arguments of the calls that the test has waited for.
}

// newRestartScript returns a script that fails the test if it gets a call that nobody waits for.
func newRestartScript(t testing.TB) *restartScript {
	t.Helper()
	s := &restartScript{t: t, dir: t.TempDir()}
	pipe := filepath.Join(s.dir, "codes")
	must.Succeed(t, syscall.Mkfifo(pipe, 0o600))
	s.codes = must.Value(os.OpenFile(pipe, os.O_RDWR, 0))(t)
	mustWrite(t, filepath.Join(s.dir, "calls"), nil)
	t.Cleanup(func() {
		s.codes.Close()
		if got := s.calls(); !slices.Equal(got, s.expected) {
			t.Errorf("the operator's command ran for %q, want %q", got, s.expected)
		}
	})
	return s
}

// command returns the command line without its argument. Its quotes must survive in the commands that mqedge prints.
func (s *restartScript) command() string {
	return `sh -c 'cd "$0"; echo "$1" >> calls; read -r code < codes; echo "script ends with $code"; exit $code' ` + shellword.Quote(s.dir)
}

func (s *restartScript) calls() []string {
	return strings.Fields(string(mustRead(s.t, filepath.Join(s.dir, "calls"))))
}

// awaitCall waits until a job runs the script with this argument.
func (s *restartScript) awaitCall(j *job, argument string) {
	s.t.Helper()
	s.expected = append(s.expected, argument)
	j.await(fmt.Sprintf("the calls %q", s.expected), func() bool { return slices.Equal(s.calls(), s.expected) })
}

// exit ends the current call.
func (s *restartScript) exit(code int) {
	s.t.Helper()
	must.Value(fmt.Fprintln(s.codes, code))(s.t)
}

// devices returns how many clients of [rollingSite.connect] the node has for a listener.
func (n *standInNode) devices(listener string) (count int) {
	for _, c := range n.Clients() {
		if strings.HasPrefix(c.ID, "device-"+listener) {
			count++
		}
	}
	return count
}

// rollingSite is the edges host-1 and host-2 in front of the nodes n1, n2 and n3, and of two hook servers. Each node is in the upstream
// emqx, which has the delivery check, and in the upstream ws.
type rollingSite struct {
	*cluster
	brokers       *broker.Cluster
	n1, n2, n3    *standInNode
	hookServers   [2]*provider
	script        *restartScript
	first, second *upgradable // Commands go to the first.
}

// newRollingSite starts everything but the edges.
func newRollingSite(t testing.TB) *rollingSite {
	t.Helper()
	s := &rollingSite{cluster: newCluster(t), brokers: broker.NewCluster(), script: newRestartScript(t)}
	node := func(number int) *standInNode {
		return startStandInNode(t, s.brokers, fmt.Sprint("n", number), fmt.Sprint(s.net, 100+number))
	}
	s.n1, s.n2, s.n3 = node(1), node(2), node(3)
	for i := range s.hookServers {
		s.hookServers[i] = startPasswordProvider(t)
	}
	return s
}

// startRollingSite returns a site whose nodes are all fit.
func startRollingSite(t testing.TB) *rollingSite {
	t.Helper()
	s := newRollingSite(t)
	s.startEdges(s.member(), s.member())
	s.awaitVerdicts("passes", 3)
	return s
}

// loadHooks makes all nodes load their hooks at a relay, and waits until both edges have found that they call them.
func (s *rollingSite) loadHooks(relay *edge) {
	s.t.Helper()
	loadHooksAt(relay, s.nodes()...)
	s.awaitHooks()
}

func (s *rollingSite) awaitHooks() {
	s.t.Helper()
	for _, e := range s.edges() {
		e.awaitIdentified(s.nodes()...)
		e.awaitAllInService()
	}
}

func (s *rollingSite) nodes() []*standInNode { return []*standInNode{s.n1, s.n2, s.n3} }

func (s *rollingSite) edges() []*edge { return []*edge{s.first.edge, s.second.edge} }

// config returns the configuration of an edge without gossip.
func (s *rollingSite) config() string {
	var tcp, ws []string
	for _, n := range s.nodes() {
		const endpoint = "{address: %q, node: %s, backup: %t}"
		tcp, ws = append(tcp, fmt.Sprintf(endpoint, n.tcp, n.name, n.backup)), append(ws, fmt.Sprintf(endpoint, n.ws, n.name, n.backup))
	}
	return s.configWith("endpoints: ["+strings.Join(tcp, ", ")+"]", "endpoints: ["+strings.Join(ws, ", ")+"]")
}

// configWith is config with these sources for the upstreams emqx and ws.
func (s *rollingSite) configWith(tcp, ws string) string {
	return fmt.Sprintf(`
listeners:
  tcp:   {bind: 127.0.0.1:0, upstream: emqx}
  ws:    {bind: 127.0.0.5:0, upstream: ws, protocol: mqtt_ws}
  hooks: {bind: 127.0.0.6:0, upstream: hooks, protocol: grpc}
upstreams:
  emqx:  {send_proxy: v2, balance: least_conn, move: live, %s, health: {delivery: {}}}
  ws:    {send_proxy: v2, balance: least_conn, move: live, %s}
  hooks: {endpoints: %s, exhook: {}}
`, tcp, ws, endpoints(s.hookServers[0].addr, s.hookServers[1].addr))
}

// member returns the configuration of the next edge, changed by pairs of an old and a new text.
func (s *rollingSite) member(changes ...string) string {
	return strings.NewReplacer(changes...).Replace(s.config() + s.section(""))
}

// memberSharing returns the configuration of the next edge with this list in gossip.share.
func (s *rollingSite) memberSharing(list string) string {
	return s.member("announce: []", "share: ["+list+"]")
}

// startEdges starts both edges, and waits until they know all members.
func (s *rollingSite) startEdges(first, second string) {
	s.t.Helper()
	s.first, s.second = newUpgradable(s.t, first), newUpgradable(s.t, second)
	for _, e := range []*upgradable{s.first, s.second} {
		mustWrite(s.t, e.path("keys"), []byte(s.keys))
		e.launch()
		e.awaitReady()
	}
	for _, e := range s.edges() {
		e.awaitMetric("mqedge_gossip_members", float64(s.next))
	}
}

// awaitVerdicts waits until the delivery check of each edge has a verdict for this many nodes.
func (s *rollingSite) awaitVerdicts(verdict string, want int) {
	s.t.Helper()
	for _, e := range s.edges() {
		e.awaitVerdicts("emqx", verdict, want)
	}
}

// awaitDrained waits until commands drain exactly these nodes, on both edges and in both upstreams.
func (s *rollingSite) awaitDrained(want ...*standInNode) {
	s.t.Helper()
	for _, e := range s.edges() {
		for _, n := range s.nodes() {
			e.awaitCommandedDrain(n.tcp, slices.Contains(want, n))
			e.awaitCommandedDrain(n.ws, slices.Contains(want, n))
		}
	}
}

// awaitCommandedDrain waits until a command drains an endpoint, or until none does. Unlike awaitDrain, it ignores what checks withhold.
func (e *edge) awaitCommandedDrain(address string, want bool) {
	e.t.Helper()
	eventually(e.t, func() string {
		drains := fetch[struct{ Drained json.RawMessage }](e, "/api/v1/drains").Drained
		if strings.Contains(string(drains), strconv.Quote(address)) != want {
			return fmt.Sprintf("want drained = %v for %s, got the drains %s", want, address, drains)
		}
		return ""
	})
}

// connect gives each edge three clients that can move live. Each one has a counterpart on the other edge.
func (s *rollingSite) connect(listener string) (pairs []*liveDevice) {
	s.t.Helper()
	pki := newAuthority(s.t)
	at := func(e *upgradable) *strictClient {
		name := uniqueName("device-" + listener)
		return connectStrictly(s.t, (&liveRig{upgradable: e, pki: pki}).dial(listener), name, plainKind.connect(name, ""))
	}
	for range 3 {
		pairs = append(pairs, &liveDevice{at(s.first), plainKind, at(s.second)})
	}
	return pairs
}

// roll starts a rolling restart with the script.
func (s *rollingSite) roll(arguments string) *job {
	s.t.Helper()
	return s.first.begin("rolling-restart " + arguments + " -- " + s.script.command() + " {}")
}

// restart waits for the script's call with a value, and restarts a node as the operator intends.
func (s *rollingSite) restart(j *job, value string, n *standInNode) {
	s.t.Helper()
	s.script.awaitCall(j, value)
	if left := n.devices("tcp") + n.devices("ws"); left > 0 {
		s.t.Errorf("%s is restarted with %d clients", n.name, left)
	}
	n.restartIn(s.brokers)
	s.script.exit(0)
}

// finish restarts nodes that have no values, and waits until the rolling restart has succeeded.
func (s *rollingSite) finish(j *job, nodes ...*standInNode) {
	s.t.Helper()
	for _, n := range nodes {
		s.restart(j, n.name, n)
	}
	j.wantExit(0)
}

// crowd connects so many clients to the second edge that a slow drain of any node lasts until they leave.
func (s *rollingSite) crowd() (devices []*device) {
	s.t.Helper()
	address := s.second.addr("tcp")
	for range 18 {
		devices = append(devices, mustConnect(s.t, address, nil, uniqueName("device-tcp")))
	}
	return devices
}
