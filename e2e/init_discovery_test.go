package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// startNode starts a node of a stand-in cluster on the host.
func (h *host) startNode(t *testing.T, cluster *broker.Cluster, port string) (address string) {
	t.Helper()
	address = h.gossipAddr + ":" + port
	var node *broker.Node
	must.Succeed(t, h.do(func() (err error) {
		node, err = cluster.Start(broker.Options{Addr: address, ProxyProtocol: true})
		return err
	}))
	t.Cleanup(node.Close)
	return address
}

// mqedge runs a command on the host, and returns its output.
func (h *host) mqedge(args ...string) string {
	h.of.t.Helper()
	out, err := h.command(mqedge, args...).CombinedOutput()
	if err != nil {
		h.of.t.Fatalf("mqedge %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// addLiveMove runs the command that init prints for untested nodes, and reloads the edge.
func (h *host) addLiveMove(e *edge) {
	h.of.t.Helper()
	file := e.path("mqedge.yaml")
	h.mqedge("init", "--from", file, "--live-moves")
	must.Succeed(h.of.t, os.Rename(file+".new", file))
	h.mqedge("reload", "--admin", e.admin)
}

func TestLongTheFilesOfInitForGossipWorkUnchangedOnEveryHost(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]string{"plain": loginArgs(t, surveyPassword), "hooks": {"--hooks", "127.0.0.1:9100"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newInternet(t, "init-"+name, 3)
			edgeHost, sharedHost, nodeHost := n.hosts[0], n.hosts[1], n.hosts[2]
			edges := edgeHost.gossipAddr + "," + sharedHost.gossipAddr
			d := newInitDirectory(t, append(options, "--gossip", edges, "21871", "21872", "--live-moves")...)

			cluster := broker.NewCluster()
			nodes := []string{ // One host has only one of the two nodes.
				sharedHost.startNode(t, cluster, "21871"), nodeHost.startNode(t, cluster, "21871"), nodeHost.startNode(t, cluster, "21872"),
			}
			first := d.start(edgeHost, "mqedge.yaml", "gossip.keys", "cert.pem", "key.pem")
			second := d.start(sharedHost, "mqedge.yaml", "gossip.keys", "cert.pem", "key.pem")
			for _, h := range []*host{sharedHost, nodeHost} {
				d.start(h, "agent.yaml", "gossip.keys")
			}
			for _, e := range []*edge{first, second} {
				e.awaitEndpoints("emqx", nodes...)
				if name == "plain" { // The check is off without a login.
					e.awaitVerdicts("emqx", "passes", len(nodes))
				}
			}

			// The nodes can be tested for live moves only now.
			edgeHost.addLiveMove(first)

			// Each node has its own name, and a command on one edge moves the other's device.
			device := d.connect(edgeHost, first)
			var drains string
			for _, node := range []string{"host2-21871", "host3-21871", "host3-21872"} {
				drains += sharedHost.mqedge("drain", node, "--over", "0s", "--wait", "--admin", second.admin)
				sharedHost.mqedge("enable", node, "--admin", second.admin)
			}
			if err := device.ping(); err != nil || !strings.Contains(drains, "1 client moved live") {
				t.Errorf("the device was not moved live: %v\n%s", err, drains)
			}
		})
	}
}

func TestLongStoppingEitherOfTwoEdgesLeavesTheOtherServingAllNodes(t *testing.T) {
	t.Parallel()
	n := newInternet(t, "either", 2)
	d := newInitDirectory(t, "--gossip", n.hosts[0].gossipAddr+","+n.hosts[1].gossipAddr, "21871")
	startEdgeOn := func(h *host) *edge { return d.start(h, "mqedge.yaml", "gossip.keys", "cert.pem", "key.pem") }
	cluster := broker.NewCluster()
	var nodes []string
	var edges []*edge
	for _, h := range n.hosts { // Each host has a node, an edge and an agent.
		nodes = append(nodes, h.startNode(t, cluster, "21871"))
		edges = append(edges, startEdgeOn(h))
		d.start(h, "agent.yaml", "gossip.keys")
	}
	for i, stoppedHost := range n.hosts {
		stopped, other, otherHost := edges[i], edges[1-i], n.hosts[1-i]
		stopped.awaitEndpoints("emqx", nodes...)
		other.awaitMetric("mqedge_gossip_members", 4)
		devices := d.connectToEach(otherHost, other, nodes)

		stopped.signal(syscall.SIGTERM)
		stopped.exit()
		other.awaitMetric("mqedge_gossip_members", 3)
		devices = append(devices, d.connectToEach(otherHost, other, nodes)...)
		for _, device := range devices {
			must.Succeed(t, device.ping())
			must.Succeed(t, device.leave())
		}
		edges[i] = startEdgeOn(stoppedHost)
	}
}

func TestTheAgentOfInitServesHooks(t *testing.T) {
	t.Parallel()
	server := startProvider(t, "127.0.0.1:0", "client.authenticate")
	d := newInitDirectory(t, "--gossip", deadAddress(t), fmt.Sprint(freePort(t)), "--hooks", server.addr)
	file := regexp.MustCompile(`bind: [\d.]+:\d+`).ReplaceAllString(string(d.read("agent.yaml")), "bind: 127.0.0.1:0")
	agent := newEdge(t, strings.ReplaceAll(file, "gossip.keys", filepath.Join(d.path, "gossip.keys")))
	agent.cmd.Env = append(agent.cmd.Env, "STATE_DIRECTORY="+agent.dir)
	agent.launch()
	agent.awaitReady()
	hooks, err := startEMQX(t, agent.addr("hooks"), "emqx@127.0.0.1", insecure.NewCredentials()).load()
	if err != nil || len(hooks) == 0 {
		t.Errorf("the node gets the hooks %v: %v", hooks, err)
	}
}

// TestDockerInit runs the files of init --docker in the network of a container, which stands for a host on which all ports are free.
func TestDockerInit(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "stat")
	h, image := needDocker(t), importImage(t)
	for name, options := range map[string]string{"an edge alone": "", "an edge and an agent": "--gossip 127.0.0.1"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h.followInit(t, image, options)
		})
	}
}

// followInit runs init in the image, and then the commands that it prints.
func (h *dockerHost) followInit(t *testing.T, image, options string) {
	dir, prefix, network := t.TempDir(), uniqueDockerName(), h.run(t)
	c := &console{t: t, dir: dir, adapt: strings.NewReplacer(
		"--network host", "--network container:"+network.name, "IMAGE", image, "/var/run/docker.sock:", ownEngine(t)+":",
		"-v mqedge", "-v "+prefix, "NAME", prefix,
	).Replace}
	c.atEnd("docker logs NAME-edge; docker logs NAME-agent", "docker rm -f NAME-edge NAME-agent; docker volume rm NAME NAME-agent")
	out := c.run("mkdir edge agent", `docker run --rm --network host --user "$(id -u)" -v "$PWD/edge:/etc/mqedge" IMAGE `+
		`init --bind 0.0.0.0 --docker `+options)

	printed := regexp.MustCompile(`docker run --rm (.*)`).FindAllStringSubmatch(out, -1)
	startAs := func(role string, command []string) {
		c.run("docker run -d --name NAME-" + role + " " + strings.Replace(command[1], "DIRECTORY", `"$PWD"/`+role, 1))
	}
	addLogin := printed[len(printed)-2][0]
	c.run("echo secret > edge/mqedge.password", "(cd edge && "+addLogin+")", "grep -q '^ *delivery:' edge/mqedge.yaml.new")
	startAs("edge", printed[len(printed)-1])
	if options != "" {
		c.run("cp edge/gossip.keys agent/", "cp edge/agent.yaml agent/mqedge.yaml")
		startAs("agent", printed[0])
		c.await("docker exec NAME-agent /mqedge health")
	}

	node := h.run(t, strings.Fields(regexp.MustCompile(`--label .*`).FindString(out))...)
	c.await("docker exec NAME-edge /mqedge status", node.name)
	config := initDirectory{t, filepath.Join(dir, "edge")}.trusting()
	c.await("docker exec NAME-edge /mqedge health")
	must.Succeed(t, mustConnect(t, network.inspect("{{.NetworkSettings.IPAddress}}")+":8883", config, "device").ping())
}
