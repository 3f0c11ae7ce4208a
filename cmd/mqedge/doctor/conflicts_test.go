package doctor

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/discovery/docker"
)

const tcpBind = "EMQX_LISTENERS__TCP__DEFAULT__BIND"

func listens(at string, pid int, container string) Socket {
	return Socket{Local: netip.MustParseAddrPort(at), Listen: true, PID: pid, Container: container}
}

// restarts is a container that does not get to run.
func restarts(c docker.Surveyed) docker.Surveyed {
	c.Failing = true
	return c
}

func TestAPortOfAContainerThatAnotherProgramHasIsNamedWithTheProgramAndTheRemedy(t *testing.T) {
	needs := onHost("emqx2", port("0.0.0.0:21871", tcpBind))
	joined := needs
	joined.Joined = "pod"
	published := onHost("emqx2", port("0.0.0.0:21871", docker.Published))
	published.OnHost, published.Running = false, false
	published.Ports[0].Inside = "1883"
	stopped := needs
	stopped.Running = false
	abandoned := restarts(stopped)
	abandoned.Labelled = false
	byDefault := port("0.0.0.0:8883", "EMQX_LISTENERS__SSL__DEFAULT__BIND")
	byDefault.Default = true
	cluster := onHost("emqx2", port("0.0.0.0:4371", nodeNameVar), port("0.0.0.0:5369", rpcDiscoveryVar))
	cluster.Node = "emqx1@10.0.0.5"
	connection := Socket{Local: netip.MustParseAddrPort("10.0.0.5:21871"), PID: 812}
	for name, c := range map[string]struct {
		container docker.Surveyed
		sockets   []Socket
		free      bool // the kernel says so
		want      string
	}{
		"a program, while the container is restarted": {restarts(needs), []Socket{listens("0.0.0.0:21871", 812, "")}, false,
			"error container emqx2 keeps restarting: port 21871 is taken Stop the processes that use these ports, or recreate the container with other ports. " +
				"21871 nginx (pid 812) listens on 0.0.0.0:21871 $ docker run -e EMQX_LISTENERS__TCP__DEFAULT__BIND=21872 …"},
		"a program in another container": {restarts(needs), []Socket{listens("0.0.0.0:21871", 812, "web")}, false, "21871 nginx (pid 812) in container web listens on 0.0.0.0:21871"},
		"while the container runs":       {needs, []Socket{listens("0.0.0.0:21871", 812, "")}, false, "error container emqx2 is running without some of its ports: port 21871 is taken"},
		"on loopback alone":              {restarts(needs), []Socket{listens("127.0.0.1:21871", 812, "")}, false, "nginx (pid 812) listens on 127.0.0.1:21871"},
		"on IPv6 and IPv4":               {restarts(needs), []Socket{listens("[::]:21871", 812, "")}, false, "nginx (pid 812) listens on [::]:21871"},
		"on IPv6 alone":                  {restarts(needs), []Socket{listens("[::]:21871", 812, "")}, true, ""},
		"on an address of IPv6":          {restarts(needs), []Socket{listens("[::1]:21871", 812, "")}, false, ""},
		"on another address":             {restarts(onHost("emqx2", port("10.0.0.5:21871", tcpBind))), []Socket{listens("127.0.0.1:21871", 812, "")}, false, ""},
		"one address with its quotes": {restarts(onHost("emqx2", port("127.0.0.1:21871", tcpBind))), []Socket{listens("127.0.0.1:21871", 812, "")}, false,
			`$ docker run -e EMQX_LISTENERS__TCP__DEFAULT__BIND='"127.0.0.1:21872"' …`},
		"a program that this user cannot see": {restarts(needs), []Socket{listens("0.0.0.0:21871", 0, "")}, false, "21871 another user's process (run doctor as root to see which) listens on 0.0.0.0:21871"},
		"perhaps itself":                      {needs, []Socket{listens("0.0.0.0:21871", 0, "")}, false, ""},
		"itself":                              {restarts(needs), []Socket{listens("0.0.0.0:21871", 812, "emqx2")}, false, ""},
		"the container whose network it uses": {joined, []Socket{listens("0.0.0.0:21871", 812, "pod")}, false, ""},
		"an outgoing connection":              {restarts(needs), []Socket{connection}, false, "21871 used by a connection from 10.0.0.5:21871, which belongs to nginx (pid 812)"},
		"a port to be published": {restarts(published), []Socket{listens("0.0.0.0:21871", 812, "")}, false, "warning container emqx2 has exited with an error: port 21871 is taken Stop the processes that use these ports, or recreate the container with other ports. " +
			"If the container is no longer needed, remove it. 21871 nginx (pid 812) listens on 0.0.0.0:21871 $ docker run -p 21872:1883 …"},
		"a container that nobody waits for":         {abandoned, []Socket{listens("0.0.0.0:21871", 812, "")}, false, ""},
		"a container that was stopped":              {stopped, []Socket{listens("0.0.0.0:21871", 812, "")}, false, "note container emqx2 is stopped, and would fail to start: port 21871 is taken"},
		"a default port that a file may have moved": {onHost("emqx2", byDefault), []Socket{listens("0.0.0.0:8883", 812, "")}, false, ""},
		"a default port of one that is restarted":   {restarts(onHost("emqx2", byDefault)), []Socket{listens("0.0.0.0:8883", 812, "")}, false, "$ docker run -e EMQX_LISTENERS__SSL__DEFAULT__ENABLE=false …"},
		"ports of the cluster": {restarts(cluster), []Socket{listens("0.0.0.0:4371", 812, "emqx1"), listens("0.0.0.0:5369", 812, "emqx1"), listens("0.0.0.0:4372", 9, "")}, false,
			"ports 4371, 5369 are taken Stop the processes that use these ports, or recreate the container with other ports. All nodes of a cluster must use the same value of EMQX_RPC__PORT_DISCOVERY. " +
				"4371 nginx (pid 812) in container emqx1 listens on 0.0.0.0:4371 5369 nginx (pid 812) in container emqx1 listens on 0.0.0.0:5369 " +
				"$ docker run -e EMQX_NODE_NAME=emqx3@10.0.0.5 -e EMQX_RPC__PORT_DISCOVERY=stateless …"},
	} {
		config, h := withContainers(engine(c.container))
		h.Sockets, h.Processes = c.sockets, []Process{{PID: 812, Name: "nginx"}}
		if c.free {
			h.Binds = map[string]error{"0.0.0.0:21871": nil}
		}
		text := strings.Join(strings.Fields(Examine(config, h).Text(0)), " ")
		if c.want == "" && strings.Contains(text, "taken") || !strings.Contains(text, c.want) {
			t.Errorf("%s:\ngot  %s\nwant %s", name, text, c.want)
		}
	}
}

func TestThePortInTheRemedyIsFreeAndNotForOutgoingConnectionsWhereThatIsPossible(t *testing.T) {
	needs := restarts(onHost("emqx2", port("0.0.0.0:33000", tcpBind), port("0.0.0.0:61000", "mqedge.1.port")))
	for between, want := range map[string]int{"32768 60999": 61001, "1024 65535": 33001} {
		_, h := withContainers(engine(needs))
		h.Sysctls[rangeKey] = between
		if got := h.nextFreePort(needs.Ports[0], make(map[int]bool)); got != want {
			t.Errorf("%s: %d, want %d", between, got, want)
		}
	}
}

func TestContainersThatNeedTheSamePortAreNamed(t *testing.T) {
	one, two := onHost("emqx1", port("0.0.0.0:21871", tcpBind)), onHost("emqx2", port("127.0.0.1:21871", tcpBind))
	for name, c := range map[string]struct {
		containers []docker.Surveyed
		sockets    []Socket
		want       string // who is told of whom
	}{
		"both restarted":                {[]docker.Surveyed{restarts(one), restarts(two)}, nil, "container emqx2: container emqx1"},
		"one works, asked without root": {[]docker.Surveyed{restarts(one), two}, []Socket{listens("0.0.0.0:21871", 0, "")}, "container emqx1: container emqx2"},
		"one works, asked as root":      {[]docker.Surveyed{one, restarts(two)}, []Socket{listens("0.0.0.0:21871", 812, "emqx1")}, "container emqx2: nginx"},
		"other addresses":               {[]docker.Surveyed{restarts(two), restarts(onHost("emqx3", port("10.0.0.5:21871", tcpBind)))}, nil, ""},
	} {
		config, h := withContainers(engine(c.containers...))
		h.Sockets, h.Processes = c.sockets, []Process{{PID: 812, Name: "nginx"}}
		var got []string
		for _, f := range findings("ports", config, h) {
			got = append(got, strings.Join(strings.Fields(f.What)[:2], " ")+": "+strings.Join(strings.Fields(f.Details[0])[1:], " "))
		}
		if text := strings.Join(got, "; "); c.want == "" && text != "" || !strings.HasPrefix(text, c.want) || len(got) > 1 {
			t.Errorf("%s: %s, want %s", name, text, c.want)
		}
	}
}

func TestEachContainerIsGivenOtherPortsThanTheNext(t *testing.T) {
	var all []docker.Surveyed
	for _, name := range []string{"a", "b"} {
		c := restarts(onHost(name, port("0.0.0.0:21871", tcpBind), port("0.0.0.0:4371", nodeNameVar), port("0.0.0.0:5371", nodeNameVar)))
		c.Node = "emqx1@127.0.0.1"
		all = append(all, c)
	}
	config, h := withContainers(engine(all...))
	h.Sockets = []Socket{listens("0.0.0.0:21871", 812, ""), listens("0.0.0.0:4371", 812, ""), listens("0.0.0.0:5371", 812, "")}
	var got []string
	for _, f := range findings("ports", config, h) {
		got = append(got, f.Commands...)
	}
	want := []string{
		"docker run -e EMQX_LISTENERS__TCP__DEFAULT__BIND=21872 -e EMQX_NODE_NAME=emqx2@127.0.0.1 …",
		"docker run -e EMQX_LISTENERS__TCP__DEFAULT__BIND=21873 -e EMQX_NODE_NAME=emqx3@127.0.0.1 …",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestNetworksOfARootlessEngineAreNotTakenForTheHosts(t *testing.T) {
	e := engine(restarts(onHost("emqx1", port("0.0.0.0:41871", tcpBind))))
	e.IsolatedHostNetwork = true
	config, h := withContainers(e)
	h.Sockets = []Socket{listens("0.0.0.0:41871", 812, "")}
	text := Examine(config, h).Text(0)
	if !strings.Contains(text, "error    the Docker Engine is rootless, and --network host is not this host's network") || strings.Contains(text, "41871") {
		t.Error(text)
	}
}
