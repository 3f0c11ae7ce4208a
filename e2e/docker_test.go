package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	paho5 "github.com/eclipse/paho.golang/paho"

	"github.com/mqedge/mqedge/internal/test/must"
)

// dockerService is the service that the containers announce.
const dockerService = "brokers"

// TestDocker needs a Docker Engine.
func TestDocker(t *testing.T) {
	t.Parallel()
	h := needDocker(t)
	t.Run("containers are served from their start to their end", h.startToEnd)
	t.Run("unhealthy and paused containers keep their clients", h.unhealthy)
	t.Run("an Engine that is away changes nothing", h.engineAway)
	t.Run("a reload begins and ends it", h.reloaded)
	t.Run("doctor names who has the port of a container", h.taken)
}

// dockerPair starts an edge and an agent on the host of the Engine, at 127.N.N.2.
func dockerPair(t *testing.T, docker string) (e, agent *edge, host string) {
	t.Helper()
	c := newCluster(t)
	e = c.prepare(fmt.Sprintf(`
drain: {over: 0s, send_disconnect: true}
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx: {balance: round_robin, send_proxy: v2, gossip: %s, health: {active: {type: mqtt, interval: 500ms, timeout: 20s}}}
`, dockerService) + c.section(""))
	e.launchWithoutEndpoints()
	agent = c.prepare(c.dockerSection(docker))
	agent.launch()
	agent.awaitReady()
	t.Cleanup(func() {
		for _, process := range []*edge{e, agent} {
			if t.Failed() && !process.hasEnded() {
				out, _, _ := run(t, "status", "--json", "--admin", process.admin)
				_, metrics, _ := process.request("GET", "/metrics", "")
				for line := range strings.Lines(metrics) {
					if strings.HasPrefix(line, "mqedge_gossip") {
						out += line
					}
				}
				t.Logf("the status of %s:\n%s", process.admin, out)
			}
		}
	})
	return e, agent, c.net + "2:"
}

func (h *dockerHost) startToEnd(t *testing.T) {
	t.Parallel()
	e, agent, host := dockerPair(t, "{socket: "+ownEngine(t)+"}")
	const emqx = "EMQX_LISTENERS__TCP__DEFAULT__"
	port := strconv.Itoa(freePort(t))

	// On the host's network with only the service label: port and PROXY protocol come from EMQX's environment variables.
	began := time.Now()
	onHost := h.run(t, "--network", "host", "--label", "mqedge.service="+dockerService, "-e", "STUBBORN=1",
		"-e", emqx+`BIND="0.0.0.0:`+port+`"`, "-e", emqx+"PROXY_PROTOCOL=true")
	e.awaitReady()
	t.Logf("served %v after docker run", time.Since(began).Round(time.Millisecond))
	e.awaitEndpoints("emqx", host+port)
	if strings.Contains(e.stderr.String(), "announced send_proxy differs") {
		t.Error("want PROXY protocol v2")
	}

	// On a bridge network, with labels, two services and a published port.
	onBridge := h.run(t, "-p", "1883", "--label", "mqedge.0.service="+dockerService, "--label", "mqedge.0.port=1883", "--label", "mqedge.0.weight=5",
		"--label", "mqedge.0.check=mqtt", "--label", "mqedge.0.check.interval=300ms", "--label", "mqedge.0.check.timeout=20s", "--label", "mqedge.0.send_proxy=v2",
		"--label", "mqedge.1.service="+dockerService+"-too", "--label", "mqedge.1.port=1883", "--label", "mqedge.1.tags.zone=b", "-e", emqx+"PROXY_PROTOCOL=true")
	e.awaitEndpoints("emqx", host+port, host+onBridge.published(1883))
	e.awaitMetric(`mqedge_gossip_announcements{service="`+dockerService+`-too"}`, 1)
	if ep := e.endpoint("emqx", host+onBridge.published(1883)); ep.Weight != 5 {
		t.Errorf("weight 5 became %d", ep.Weight)
	}
	if out, _, _ := run(t, "status", "--admin", e.admin); !strings.Contains(out, onHost.name) {
		t.Errorf("the status of the edge lacks the container of an endpoint:\n%s", out)
	}
	out, _, _ := run(t, "status", "--admin", agent.admin)
	if strings.Contains(out, "LISTENER") || !strings.Contains(out, "ANNOUNCED") || !strings.Contains(out, onBridge.name+"\n") {
		t.Errorf("the status of an agent:\n%s", out)
	}
	agent.awaitMetric("mqedge_docker_up", 1)

	reasons := make(chan byte, 12)
	for i := range 12 { // the endpoint with a sixth of the weight gets some
		connect5With(t, dial(t, e.addr("mqtt")), fmt.Sprint("reason-", i), func(d *paho5.Disconnect) { reasons <- d.ReasonCode })
	}
	e.awaitActive("mqtt", 12)

	// A container that stops slowly: its clients move before it ends.
	stopped := make(chan struct{})
	t.Cleanup(func() { // After a failure, docker stop may still be waiting.
		mustDocker(t, "rm", "-f", onHost.name)
		<-stopped
	})
	go func() {
		defer close(stopped)
		stop := dockerCommand(context.Background(), "stop", "-t", "600", onHost.name) // The test ends it earlier.
		if out, err := stop.CombinedOutput(); err != nil {
			t.Errorf("docker stop: %v\n%s", err, out)
		}
	}()
	e.awaitEndpoints("emqx", host+onBridge.published(1883))
	if !onHost.runs() {
		t.Error("withdrawn only after its end")
	}
	select {
	case code := <-reasons:
		if code != 0x9c {
			t.Errorf("a client of the stopping container got reason %#x, want 0x9c, Use another server", code)
		}
	case <-time.After(patience()):
		t.Error("no client of the stopping container got a DISCONNECT")
	}
	mustDocker(t, "kill", onHost.name)
	<-stopped
	mustDocker(t, "start", onHost.name)
	e.awaitEndpoints("emqx", host+port, host+onBridge.published(1883))

	mustDocker(t, "kill", onBridge.name)
	e.awaitEndpoints("emqx", host+port)
	mustDocker(t, "start", onBridge.name) // with another published port
	e.awaitEndpoints("emqx", host+port, host+onBridge.published(1883))
	mustDocker(t, "rm", "-f", onHost.name)
	e.awaitEndpoints("emqx", host+onBridge.published(1883))
	h.run(t, "--network", "host", "--label", "mqedge.service="+dockerService, "-e", emqx+"BIND=0.0.0.0:"+port, "-e", emqx+"PROXY_PROTOCOL=true")
	e.awaitEndpoints("emqx", host+port, host+onBridge.published(1883))

	// Without a published port, the address is that of the container.
	inside := h.run(t, "--label", "mqedge.service="+dockerService, "-e", emqx+"PROXY_PROTOCOL=true")
	e.awaitEndpoints("emqx", host+port, host+onBridge.published(1883), inside.inspect("{{.NetworkSettings.IPAddress}}")+":1883")
	if out, _, _ := run(t, "status", "--admin", agent.admin); !strings.Contains(strings.Join(strings.Fields(out), " "), "port 1883 is not published") {
		t.Errorf("the status of the agent lacks the port that is not published:\n%s", out)
	}
}

func (c container) runs() bool { return c.inspect("{{.State.Running}}") == "true" }

func (h *dockerHost) unhealthy(t *testing.T) {
	t.Parallel()
	image := h.image + "-checked"
	from := h.run(t)
	mustDocker(t, "commit", "-c", `HEALTHCHECK --interval=300ms --timeout=30s --retries=1 CMD ["/broker", "health"]`, from.name, image)
	t.Cleanup(func() { mustDocker(t, "rmi", "-f", image) })

	e, agent, _ := dockerPair(t, "{host: 127.0.0.1, socket: "+ownEngine(t)+"}")
	const host = "127.0.0.1:"
	steady := h.run(t, "-p", "1883", "--label", "mqedge.service="+dockerService, "--label", "mqedge.port=1883",
		"--label", "mqedge.check=none", "-e", "EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true")
	c := h.runImage(t, image, "-p", "1883", "--label", "mqedge.service="+dockerService, "--label", "mqedge.port=1883",
		"--label", "mqedge.check=tcp", "-e", "EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true")
	all := []string{host + steady.published(1883), host + c.published(1883)}
	e.awaitEndpoints("emqx", all...)

	clients := 0
	connectFour := func() {
		for range 4 {
			clients++
			conn := dial(t, e.addr("mqtt"))
			connect5With(t, conn, fmt.Sprint("device-", clients), func(*paho5.Disconnect) {})
			must.Succeed(t, conn.SetDeadline(time.Time{})) // The client has to outlast a slow Engine.
		}
	}
	awaitImpairment := func(state string, want bool) {
		t.Helper()
		eventually(t, func() string {
			if ep := e.endpoint("emqx", all[1]); strings.Contains(ep.Reason, "its container as "+state) != want {
				return fmt.Sprintf("%+v", ep)
			}
			return ""
		})
	}
	connectFour()
	mustDocker(t, "exec", c.name, "/broker", "sick")
	awaitImpairment("unhealthy", true)
	connectFour()
	mustDocker(t, "exec", c.name, "/broker", "well")
	awaitImpairment("", false)

	mustDocker(t, "pause", c.name)
	awaitImpairment("paused", true)
	mustDocker(t, "unpause", c.name)
	awaitImpairment("", false)
	e.awaitActive("mqtt", 8)
	if got := e.endpoint("emqx", all[1]).Connections; got != 2 {
		t.Errorf("the container has %d clients, want the 2 from before it became unhealthy", got)
	}

	mustDocker(t, "kill", "-s", "HUP", steady.name) // does not end it
	for label, remedy := range map[string]string{
		"mqedge.port=eighteen":  "label mqedge.port: \\\"eighteen\\\" is not a port",
		"mqedge.check=ping":     "is not one of none, tcp, mqtt",
		"mqedge.servcie=" + "x": "label mqedge.service is missing",
	} {
		labels := []string{"--label", label}
		if !strings.HasPrefix(label, "mqedge.servcie") {
			labels = append(labels, "--label", "mqedge.service="+dockerService)
		}
		wrong := h.run(t, labels...)
		agent.awaitLog("container cannot be announced", wrong.name, remedy)
	}
	eventually(t, func() string {
		if n := agent.metrics()[`mqedge_docker_containers{state="wrong"}`]; n != 3 {
			return fmt.Sprintf("%v invalid containers", n)
		}
		return ""
	})
	e.awaitEndpoints("emqx", all...)
}

func (h *dockerHost) engineAway(t *testing.T) {
	t.Parallel()
	w := watchEngine(t)
	e, agent, host := dockerPair(t, "{socket: "+w.path+"}")
	agent.awaitLog("the Docker Engine does not answer", "there is no socket "+w.path)
	agent.awaitMetric("mqedge_docker_up", 0)

	labels := []string{"-p", "1883", "--label", "mqedge.service=" + dockerService, "-e", "EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true"}
	first, second := h.run(t, labels...), h.run(t, labels...)
	w.start()
	agent.awaitLog("the Docker Engine answers again")
	e.awaitEndpoints("emqx", host+first.published(1883), host+second.published(1883))

	w.stop()
	agent.awaitMetric("mqedge_docker_up", 0)
	if out, _, _ := run(t, "status", "--admin", agent.admin); !strings.Contains(out, "Docker Engine does not answer") {
		t.Errorf("the status of an agent without its Engine:\n%s", out)
	}
	e.awaitEndpoints("emqx", host+first.published(1883), host+second.published(1883))
	mustDocker(t, "rm", "-f", second.name)
	third := h.run(t, labels...)
	w.start()
	agent.awaitMetric("mqedge_docker_up", 1)
	e.awaitEndpoints("emqx", host+first.published(1883), host+third.published(1883))
	if n := strings.Count(agent.stderr.String(), "the Docker Engine does not answer"); n != 2 {
		t.Errorf("two outages were reported %d times:\n%s", n, agent.stderr.String())
	}
	if wrote := w.wrote(); len(wrote) > 0 {
		t.Errorf("requests to the Engine that are not reads: %v", wrote)
	}
}

func (h *dockerHost) reloaded(t *testing.T) {
	t.Parallel()
	w := watchEngine(t)
	w.start()
	e, agent, host := dockerPair(t, "{socket: "+w.path+"}")
	a := h.run(t, "-p", "1883", "--label", "mqedge.service="+dockerService, "--label", "mqedge.tags.zone=b", "-e", "EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true")
	all := host + a.published(1883)
	e.awaitEndpoints("emqx", all)
	d := mustConnect(t, e.addr("mqtt"), nil, "stays")
	config := func(docker, more string) string {
		return fmt.Sprintf("gossip: {bind: '%s7946', join: ['%s1:7946'], key_file: keys, docker: %s%s}\n", host, strings.TrimSuffix(host, "2:"), docker, more)
	}

	// Another member with the same containers, and a missing socket: known containers stay announced.
	agent.reload(config("{socket: "+w.path+"}", ", name: renamed"))
	e.awaitMetric("mqedge_gossip_members", 2)
	e.awaitEndpoints("emqx", all)
	agent.reload(config("{socket: /nowhere.sock}", ", name: renamed"))
	agent.awaitLog("there is no socket /nowhere.sock")
	e.awaitEndpoints("emqx", all)
	must.Succeed(t, d.ping())
	if log := e.stderr.String(); strings.Contains(log, "endpoint was withdrawn") {
		t.Errorf("a reload withdrew a container:\n%s", log)
	}

	agent.reload(config("{socket: ''}", ", name: renamed, announce: [{service: other, address: ':1'}]"))
	e.awaitEndpoints("emqx")
	agent.reload(config("{socket: "+w.path+"}", ", name: renamed"))
	e.awaitEndpoints("emqx", all)
}

func (h *dockerHost) taken(t *testing.T) {
	t.Parallel()
	program, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer program.Close()
	port, other := portOf(t, program.Addr().String()), freePort(t)
	image := fmt.Sprintf("mqedge-test-%s/emqx", runID)
	mustDocker(t, "tag", h.image, image)
	t.Cleanup(func() { mustDocker(t, "rmi", "-f", image) })

	bind := func(port int) string { return fmt.Sprintf("EMQX_LISTENERS__TCP__DEFAULT__BIND=127.0.0.1:%d", port) }
	holder := h.run(t, "--network", "host", "-e", bind(other))
	eventually(t, func() string {
		c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", other))
		if err != nil {
			return err.Error()
		}
		c.Close()
		return ""
	})
	const restart = "on-failure:20" // Unlike always, this ends by itself if the test is killed.
	labelled := h.run(t, "--restart", restart, "--network", "host", "--label", "mqedge.service="+dockerService, "-e", bind(port))
	ofEMQX := h.runImage(t, image, "--restart", restart, "--network", "host", "-e", bind(other))
	for _, c := range []container{labelled, ofEMQX} {
		eventually(t, func() string {
			if c.inspect("{{.RestartCount}}") == "0" {
				return c.name + " was not restarted"
			}
			return ""
		})
	}
	want := []string{
		fmt.Sprintf("error container %s keeps restarting: port", labelled.name), // containers of other tests can add further lines
		fmt.Sprintf("(pid %d) listens on 127.0.0.1:%d", os.Getpid(), port),
		fmt.Sprintf("error container %s keeps restarting: port", ofEMQX.name),
		fmt.Sprintf("in container %s listens on 127.0.0.1:%d", holder.name, other),
		"docker run -e EMQX_LISTENERS__TCP__DEFAULT__BIND=",
	}
	// Without a docker section, the doctor uses the default socket.
	for _, section := range []string{"docker: {socket: " + ownEngine(t) + "}", `announce: [{service: emqx, address: "127.0.0.1:1"}]`} {
		// An Engine that is busy starting containers can take longer to answer than the doctor waits.
		eventually(t, func() string {
			out, code := doctorOf(t, `{gossip: {bind: "127.0.0.1:0", `+section+`}, admin: {bind: ""}}`)
			if code != 1 || !containsAll(strings.Join(strings.Fields(out), " "), want) {
				return fmt.Sprintf("%s: exit code %d:\n%s", section, code, out)
			}
			return ""
		})
	}
}
