package e2e

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// These are in the reasons of the endpoints that are withheld for their hooks.
const (
	wrongPasswordReason = "accepts a wrong password"
	refusesReason       = "refuses logins without calling its hooks"
	unloadedReason      = "has unloaded its hooks"
)

const missingNodes = `mqedge_exhook_nodes{hooks="missing",upstream="hooks"}`

// quickCheck is a health check that soon notices a stopped node, and does not log in.
const quickCheck = "active: {type: tcp, interval: 200ms, timeout: 1h, rise: 1, fall: 1}"

// guardSetup describes a [guardSite]. With the zero value, the edge relays the hooks, and its endpoints have no node key.
type guardSetup struct {
	sidecar  bool   // Another process relays the hooks, and tells the edge by gossip.
	program  string // Of the sidecar; "" is the current version.
	named    bool   // The endpoints have the node key.
	single   bool   // Only the node a is an endpoint.
	guests   bool   // The hook server admits every password.
	protocol string // Of the devices' listener; "" is mqtt.
	health   string // The keys of the upstream's health section.
}

// guardSite is an edge with the listener mqtt and the upstream emqx, two nodes, and a hook server that authenticates.
type guardSite struct {
	*cluster
	guardSetup
	brokers *broker.Cluster
	a, b    *standInNode
	nodes   []*standInNode // Those that are endpoints.
	server  *provider
	edge    *upgradable
	relay   *edge // The edge or its sidecar.

	gossip    string // The edge's section.
	hooksBind string // It is reserved, so that the nodes find the edge again after a restart.
}

// newGuardSite starts everything but mqedge.
func newGuardSite(t testing.TB, setup guardSetup) *guardSite {
	t.Helper()
	s := &guardSite{cluster: newCluster(t), guardSetup: setup, brokers: broker.NewCluster(), hooksBind: testport.Reserve(t)}
	s.a, s.b = startStandInNode(t, s.brokers, "a", s.net+"101"), startStandInNode(t, s.brokers, "b", s.net+"102")
	s.nodes = []*standInNode{s.a, s.b}
	if s.single {
		s.nodes = s.nodes[:1]
	}
	if s.guests {
		s.server = startProvider(t, "127.0.0.1:0", "client.authenticate")
	} else {
		s.server = startPasswordProvider(t)
	}
	if s.sidecar {
		s.gossip = s.section("")
	}
	return s
}

// startGuardSite returns a site whose nodes have their hooks, and have been identified by the edge.
func startGuardSite(t testing.TB, setup guardSetup) *guardSite {
	t.Helper()
	s := newGuardSite(t, setup)
	s.start()
	loadHooksAt(s.relay, s.nodes...)
	s.edge.awaitIdentified(s.nodes...)
	return s
}

// start starts the edge, and the sidecar if the site has one.
func (s *guardSite) start() {
	s.t.Helper()
	s.edge = s.member(mqedge, s.config())
	s.relay = s.edge.edge
	if s.sidecar {
		s.relay = s.startSidecar(cmp.Or(s.program, mqedge)).edge
	}
}

// member starts a process that has the key file.
func (s *guardSite) member(program, config string) *upgradable {
	s.t.Helper()
	l := newUpgradable(s.t, config)
	mustWrite(s.t, l.path("keys"), []byte(s.keys))
	l.install(program)
	l.launch()
	l.awaitReady()
	return l
}

// startSidecar starts a further relay, and waits until the edge knows it.
func (s *guardSite) startSidecar(program string) *upgradable {
	s.t.Helper()
	config := strings.Replace(hooking("exhook: {}", s.server), "127.0.0.1:0", testport.Reserve(s.t), 1)
	sidecar := s.member(program, s.section("")+config)
	s.edge.awaitMetric("mqedge_gossip_members", float64(s.next))
	return sidecar
}

// config returns the configuration of the edge.
func (s *guardSite) config() string {
	if s.sidecar {
		return s.gossip + s.configWith("", "")
	}
	return s.gossip + s.configWith(
		fmt.Sprintf("hooks: {bind: %q, protocol: grpc, upstream: hooks}", s.hooksBind),
		fmt.Sprintf("hooks: {endpoints: %s, exhook: {}}", endpoints(s.server.addr)))
}

// configWith returns a configuration without gossip that serves the devices, and has a further listener and upstream.
func (s *guardSite) configWith(listener, upstream string) string {
	var list []string
	for _, n := range s.nodes {
		keys := fmt.Sprintf("address: %q, backup: %t", s.addressOf(n), n.backup)
		if s.named {
			keys += ", node: " + n.emqxName
		}
		list = append(list, "{"+keys+"}")
	}
	return fmt.Sprintf(`
listeners:
  mqtt: {bind: "127.0.0.1:0", protocol: %s, upstream: emqx}
  %s
upstreams:
  emqx: {send_proxy: v2, balance: round_robin, endpoints: [%s], health: {%s}}
  %s
`, cmp.Or(s.protocol, "mqtt"), listener, strings.Join(list, ", "), s.health, upstream)
}

func (s *guardSite) addressOf(n *standInNode) string {
	if s.protocol == "mqtt_ws" {
		return n.ws
	}
	return n.tcp
}

// stopNode kills a node, and waits until the edge has noticed. The site needs quickCheck.
func (s *guardSite) stopNode(n *standInNode) {
	s.t.Helper()
	n.Close()
	eventually(s.t, func() string {
		if got := s.edge.endpoint("emqx", s.addressOf(n)); got.Health != "down" {
			return fmt.Sprintf("endpoint = %+v, want it down", got)
		}
		return ""
	})
}

// restartAndAwaitChallenges restarts a node so that the edge notices, and waits until the node has decided so many further challenges.
func (s *guardSite) restartAndAwaitChallenges(n *standInNode, count int64) {
	s.t.Helper()
	s.stopNode(n)
	before := n.challenges.Load()
	n.restartIn(s.brokers)
	n.awaitChallenges(before + count)
}

// awaitDevicesAt waits until the edge admits a round of devices, and sends them to exactly these nodes.
func (s *guardSite) awaitDevicesAt(want ...*standInNode) {
	s.t.Helper()
	eventually(s.t, func() string { return s.tryDevices(want) })
}

// wantDevicesAt is awaitDevicesAt without a second attempt.
func (s *guardSite) wantDevicesAt(want ...*standInNode) {
	s.t.Helper()
	if complaint := s.tryDevices(want); complaint != "" {
		s.t.Error(complaint)
	}
}

func (s *guardSite) tryDevices(want []*standInNode) (complaint string) {
	before := s.edge.upstream("emqx").Endpoints
	for range 2 * len(s.nodes) {
		if err := s.edge.logInWith("mqtt", journeyPassword); err != nil {
			return fmt.Sprintf("a device with the right password: %v", err)
		}
	}
	var used, wanted []string
	after := s.edge.upstream("emqx").Endpoints
	for i, e := range after {
		if e.Connects-e.Failures > before[i].Connects-before[i].Failures {
			used = append(used, e.Address)
		}
	}
	for _, n := range want {
		wanted = append(wanted, s.addressOf(n))
	}
	if !slices.Equal(used, wanted) {
		return fmt.Sprintf("devices went to %q, want %q; endpoints = %+v", used, wanted, after)
	}
	return ""
}

// logInWith tries a new device's login at a listener without TLS.
func (e *edge) logInWith(listener, password string) error {
	e.t.Helper()
	var stream io.ReadWriteCloser
	if l := e.listener(listener); l.Protocol == "mqtt_ws" {
		stream = codec.WebSocket(openMQTTWebSocket(e.t, new(net.Dialer), nil, "ws://"+l.Addresses[0]+"/mqtt"))
	} else {
		stream = dial(e.t, l.Addresses[0])
	}
	return logIn(stream, loginOf(uniqueName("device"), "device", password))
}

// wantWrongPasswordsRefused fails the test unless the nodes refuse enough wrong passwords to reach each of them twice.
func (e *edge) wantWrongPasswordsRefused(listener string) {
	e.t.Helper()
	for range 6 {
		if err := e.logInWith(listener, "wrong"); !errors.Is(err, errBadCredentials) {
			e.t.Errorf("a login with a wrong password at %s ended with the error %v, want a refusal", listener, err)
		}
	}
}

// awaitWithheld waits until an endpoint is withheld for a reason. No device logs in meanwhile.
func (e *edge) awaitWithheld(upstream, address, reason string) {
	e.t.Helper()
	eventually(e.t, func() string {
		if got := e.endpoint(upstream, address); !got.Draining || !strings.Contains(got.Reason, reason) {
			return fmt.Sprintf("endpoint = %+v, want it withheld because it %s", got, reason)
		}
		return ""
	})
}

// awaitAllInService waits until the edge withholds no endpoint.
func (e *edge) awaitAllInService() {
	e.t.Helper()
	eventually(e.t, func() string {
		for _, u := range fetch[[]upstreamState](e, "/api/v1/upstreams") {
			for _, one := range u.Endpoints {
				if one.Draining {
					return fmt.Sprintf("endpoint of %s = %+v, want it in service", u.Name, one)
				}
			}
		}
		return ""
	})
}

// hookNode returns what the status of a relay says about a node, or zero.
func (e *edge) hookNode(n *standInNode) hookNodeState {
	e.t.Helper()
	for _, listed := range e.upstream("hooks").ExHook.Nodes {
		if listed.Name == n.emqxName {
			return listed
		}
	}
	return hookNodeState{}
}

// awaitNodeHooks waits until the status of a relay lists a node's hooks in a state, such as "loaded".
func (e *edge) awaitNodeHooks(n *standInNode, state string) {
	e.t.Helper()
	eventually(e.t, func() string {
		if got := e.hookNode(n); got.Hooks != state {
			return fmt.Sprintf("%s = %+v, want it %s", n.emqxName, got, state)
		}
		return ""
	})
}

// awaitLastingConnection waits until a relay would notice the end of a node's hook connection. The relay ignores a connection that has not
// lasted for two of its ticks, and each tick updates the count of calls in its status.
func (e *edge) awaitLastingConnection(n *standInNode) {
	e.t.Helper()
	for range 4 {
		before := e.hookNode(n).Calls
		n.admits("device", journeyPassword)
		testwait.Until(e.t, "the status counts a call of "+n.emqxName, func() bool { return e.hookNode(n).Calls > before })
	}
}

// awaitIdentified waits until the edge has seen that these nodes pass its challenges to their hooks, at each of their endpoints. Only the
// state file shows that.
func (e *edge) awaitIdentified(nodes ...*standInNode) {
	e.t.Helper()
	type record struct {
		Kind, Key string
		Value     []byte
	}
	upstreams := fetch[[]upstreamState](e, "/api/v1/upstreams")
	eventually(e.t, func() string {
		var saved struct{ Records []record }
		text, err := os.ReadFile(e.path("mqedge.yaml.records"))
		if err := errors.Join(err, json.Unmarshal(text, &saved)); err != nil {
			return err.Error()
		}
		for _, u := range upstreams {
			for _, one := range u.Endpoints {
				i := slices.IndexFunc(nodes, func(n *standInNode) bool { return one.Address == n.tcp || one.Address == n.ws })
				namesNode := func(r record) bool {
					return r.Kind == "challenged_endpoint" && r.Key == one.Address && strings.Contains(string(r.Value), nodes[i].emqxName)
				}
				if i >= 0 && !slices.ContainsFunc(saved.Records, namesNode) {
					return fmt.Sprintf("the edge has not identified %s as %s; records = %q", one.Address, nodes[i].emqxName, saved.Records)
				}
			}
		}
		return ""
	})
}

// wantNoneWasWithheld fails the test if the edge has logged that it withholds an endpoint.
func (e *edge) wantNoneWasWithheld() {
	e.t.Helper()
	for line := range strings.Lines(e.stderr.String()) {
		if strings.Contains(line, "endpoint is withheld") {
			e.t.Errorf("the edge has withheld an endpoint: %s", line)
		}
	}
}
