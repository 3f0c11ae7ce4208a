package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// journey follows the migration guide and then the guides that extend its edge, with Paho clients that stay connected all the time.
type journey struct {
	t             *testing.T
	first, second guideHost // The hosts of the edges.
	shell         *console
	hosts         []guideHost
	cluster       *broker.Cluster
	nodes         []*guideNode
	edges         []*edge
	trust         *tls.Config

	devices     []paho3.Client
	disconnects atomic.Int64
}

func TestLongTheMigrationGuideDisconnectsDevicesOnlyWhenNginxEnds(t *testing.T) {
	t.Parallel()
	j := newJourney(t, "journey", 2)
	for number := 1; number <= 5; number++ {
		j.startNode(j.first, fmt.Sprintf("emq%d@127.0.0.1", number), 21870+number, 21880+number, 21890+number)
	}
	j.startNginx(string(mustRead(t, guideNginxFile)))
	defer j.disconnect()
	j.migrate(j.addGossip, j.startLocalAgent, j.removeList, j.addHooks, j.addEdge, j.restartNodes)
	j.shell.await("mqedge status --check")
}

func newJourney(t *testing.T, name string, hosts int) *journey {
	for _, program := range []string{"nginx", "mosquitto_pub", "tar", "unshare", "hostname"} {
		testneed.Program(t, program)
	}
	all := newGuideHosts(t, newInternet(t, name, hosts))
	return &journey{t: t, hosts: all, first: all[0], second: all[1], shell: all[0].console(), cluster: broker.NewCluster()}
}

// migrate replaces nginx, and then takes further steps, none of which may refuse or disconnect a device.
func (j *journey) migrate(further ...func()) {
	const behindNginx = 15
	j.connect(j.first, behindNginx)
	j.switchPorts()
	j.wantDisconnects(0)
	for _, step := range append([]func(){j.endNginx}, further...) {
		step()
		j.connect(j.first, 2)
		j.wantDisconnects(behindNginx)
	}
}

func (j *journey) startNode(on guideHost, name string, ports ...int) {
	node := &guideNode{on: on, cluster: j.cluster, name: name, ports: ports}
	node.start()
	j.nodes = append(j.nodes, node)
}

// endpoints returns the addresses that the agents should announce.
func (j *journey) endpoints() (addresses []string) {
	for _, node := range j.nodes {
		for _, port := range node.ports {
			addresses = append(addresses, fmt.Sprint(node.on.gossipAddr, ":", port))
		}
	}
	return addresses
}

func (j *journey) commands(heading string) []string {
	return sectionCommands(j.t, migrationGuide, heading)
}

func (j *journey) startNginx(config string) {
	h := j.first
	cert, key, err := starter.TestCertificate(nil)
	must.Succeed(j.t, err)
	j.trust = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	j.trust.RootCAs.AppendCertsFromPEM(cert)
	h.write("/etc/nginx/certs/cert.pem", string(cert))
	h.write("/etc/nginx/certs/key.pem", string(key))
	h.write("/etc/mqedge/ca.pem", string(cert))
	h.startNginx(config)
}

func (j *journey) switchPorts() {
	j.first.write("/etc/mqedge/mqedge.password", journeyPassword+"\n")
	var said string
	eventually(j.t, func() string { // On a busy host, a node can respond too late for the import.
		said = j.shell.run(j.commands("1. Convert the configuration")...)
		file := j.first.read("/etc/mqedge/mqedge.yaml")
		if strings.Count(file, "node: emq") != len(j.endpoints()) || !containsAll(file, []string{" delivery:", " move: live"}) {
			return said + "\n" + file
		}
		return ""
	})
	for _, rule := range regexp.MustCompile(`\{allow, .*`).FindAllString(said, -1) {
		if !strings.Contains(string(mustRead(j.t, loginGuide)), rule) {
			j.t.Errorf("the guide lacks the ACL rule %s", rule)
		}
	}
	j.first.edit("log/nginx/access", "log/mqedge/access")
	j.first.edit(`0\.0\.0\.0:8884`, "[0.0.0.0:8884, 127.0.0.1:18883]")
	start := j.commands("2. Start it beside the old proxy")
	j.shell.await(start[0]+" || true", "8884") // doctor fails, because nginx still holds that port.
	j.shell.run(start[1:]...)
	j.edges = append(j.edges, j.first.startService("mqedge.yaml"))
	for _, command := range j.commands("3. Test it") {
		j.shell.await(command)
	}
	j.shell.run(j.commands(releaseHeading)...)
}

func (j *journey) endNginx() {
	j.shell.await("mqedge status --check") // It fails until mqedge has the port.
	j.shell.run(j.commands("5. Stop the old proxy")...)
	j.edges[0].awaitMetric(`mqedge_connections_active{listener="mqtts"}`, float64(len(j.devices)))
}

// addGossip leaves the start of the agent to the next step, because devices must be served without it.
func (j *journey) addGossip() {
	j.shell.run(sectionCommands(j.t, gossipGuide, "1. Write the files")...)
	j.shell.await("mqedge health")
}

func (j *journey) startLocalAgent() {
	j.shell.run(sectionCommands(j.t, gossipGuide, "If the nodes run on the edge's host")...)
	j.first.startService("agent.yaml")
}

func (j *journey) removeList() {
	commands := sectionCommands(j.t, gossipGuide, "3. Delete the list of endpoints")
	for _, address := range j.endpoints() {
		j.shell.await("COLUMNS=200 " + commands[0] + " | grep '" + address + " .* yes$'")
	}
	j.first.edit(` +endpoints:\n( +- .*\n)+`, "")
	j.shell.run(commands[1:]...)
}

func (j *journey) startHookServers() {
	for _, h := range []guideHost{j.first, j.second} {
		(&provider{hooks: []string{"client.authenticate"}}).serve(j.t, h.listen(h.gossipAddr+":9001"), nil)
	}
}

func (j *journey) hookCommands() []string {
	return documentedCommands(j.t, hooksGuide, "Add hooks to an existing edge")
}

func (j *journey) addHooks() {
	j.startHookServers()
	j.shell.run(j.hookCommands()...)
}

func (j *journey) addEdge() {
	j.shell.run(sectionCommands(j.t, edgesGuide, secondEdgeHeading)...)
	// The hosts of the test have different root directories.
	j.second.write("/etc/mqedge/mqedge.yaml", strings.ReplaceAll(j.second.read("/etc/mqedge/mqedge.yaml"), j.first.root, j.second.root))
	j.edges = append(j.edges, j.second.startService("mqedge.yaml"))
	j.edges[1].awaitEndpoints("mqtt_broker", j.endpoints()...)
	j.shell.await("mqedge members", "host2")
	j.connect(j.second, 15)
}

// restartCommand returns the maintenance guide's rolling restart, with other nodes and another command for restarting one of them.
func (j *journey) restartCommand(nodes []string, restartOne string) string {
	parts := regexp.MustCompile(`(?s)^(?:sudo )?(mqedge rolling-restart)(?: \S+=\S+)+(.* --rebalance\b.*?) -- `)
	for _, command := range commandsIn(string(mustRead(j.t, restartGuide))) {
		if m := parts.FindStringSubmatch(command); m != nil && !strings.Contains(command, "--dry-run") {
			return fmt.Sprintf("%s %s --over 0s%s -- %s {}", m[1], strings.Join(nodes, " "), m[2], restartOne)
		}
	}
	j.t.Fatalf("%s has no rolling restart with --rebalance", restartGuide)
	return ""
}

func (j *journey) restartNodes() {
	script := newRestartScript(j.t)
	var arguments []string
	for i, node := range j.nodes {
		arguments = append(arguments, fmt.Sprintf("%s=instance_%d", node.name, i+1))
	}
	command := j.restartCommand(arguments, script.command())
	j.awaitNodes()
	restart := startJob(j.t, j.shell.prepare(command))
	for i, node := range j.nodes {
		script.awaitCall(restart, fmt.Sprint("instance_", i+1))
		node.stop()
		node.start()
		node.loadHooksAtAgent()
		script.exit(0)
	}
	restart.wantExit(0)
}

// awaitNodes waits until each edge uses exactly the running nodes, and has checked them.
func (j *journey) awaitNodes() {
	for _, e := range j.edges {
		e.awaitEndpoints("mqtt_broker", j.endpoints()...)
		e.awaitVerdicts("mqtt_broker", "passes", len(j.nodes))
		e.awaitHealthy("mqtt_broker", j.endpoints()...)
	}
}

// connect adds devices with Paho's defaults, which must be accepted at their first attempt.
func (j *journey) connect(to guideHost, count int) {
	j.t.Helper()
	for range count {
		o := paho3.NewClientOptions().AddBroker("ssl://" + to.gossipAddr + ":8884").SetProtocolVersion(4)
		o.SetClientID(fmt.Sprint("device-", len(j.devices))).SetUsername("device").SetPassword(journeyPassword).SetPingTimeout(patience())
		o.SetConnectionLostHandler(func(paho3.Client, error) { j.disconnects.Add(1) })
		o.SetCustomOpenConnectionFn(func(server *url.URL, _ paho3.ClientOptions) (net.Conn, error) {
			conn, err := j.second.dial(server.Host)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, j.trust), nil
		})
		device := paho3.NewClient(o)
		if token := device.Connect(); !token.WaitTimeout(patience()) || token.Error() != nil {
			j.t.Fatalf("%s cannot connect: %v", o.ClientID, token.Error())
		}
		j.devices = append(j.devices, device)
	}
}

// disconnect must run before the servers stop, because a device that tries to reconnect would outlive the test.
func (j *journey) disconnect() {
	for _, device := range j.devices {
		device.Disconnect(uint(patience().Milliseconds()))
	}
}

// wantDisconnects checks that every device is served, and the total since the start.
func (j *journey) wantDisconnects(want int64) {
	j.t.Helper()
	for i, device := range j.devices {
		eventually(j.t, func() string {
			if !device.IsConnectionOpen() {
				return fmt.Sprintf("device-%d is offline", i)
			}
			return ""
		})
		if token := device.Publish("test", 1, false, "hello"); !token.WaitTimeout(patience()) || token.Error() != nil {
			j.t.Fatalf("device-%d is not served: %v", i, token.Error())
		}
	}
	if got := j.disconnects.Load(); got != want {
		j.t.Fatalf("the devices counted %d disconnects, want %d", got, want)
	}
}
