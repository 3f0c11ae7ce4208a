package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

const guideDevices = 100

// dockerGuide follows docs/guides/container.md, with its own containers, volume, directory and loopback address.
type dockerGuide struct {
	*console
	host string
}

func TestDockerImage(t *testing.T) {
	t.Parallel()
	h, image := needDocker(t), importImage(t)
	for name, test := range map[string]func(dockerGuide){
		"init needs a directory that outlasts it":   dockerGuide.initWithoutDirectory,
		"an import starts":                          dockerGuide.importNginx,
		"devices return after a restart":            dockerGuide.restart,
		"a replacement and the way back keep all":   dockerGuide.replace,
		"a container that is too small gets nobody": dockerGuide.tooSmall,
		"a published port cannot be handed over":    func(g dockerGuide) { g.publishedPort(h) },
		"the advice for port 443 works":             func(g dockerGuide) { g.privilegedPort(h) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newDockerGuide(t, image))
		})
	}
}

func newDockerGuide(t *testing.T, image string) dockerGuide {
	dir, prefix := t.TempDir(), uniqueDockerName()
	names := regexp.MustCompile(` (mqedge|next)( |$|:/)`)
	values := strings.NewReplacer(
		"mqedge:0.1.0", image, "mqedge:0.2.0", image,
		"sudo install -d -o 65532 /etc/mqedge", "install -d -m 777 mqedge/", // The test may not be root.
		"-v /etc/", "-v "+dir+"/",
		"nofile=1048576", "nofile=4096",
	)
	adapt := func(command string) string {
		command = values.Replace(command)
		for names.MatchString(command) { // Two adjacent names share a space.
			command = names.ReplaceAllString(command, " "+prefix+"-${1}${2}")
		}
		return command
	}
	g := dockerGuide{&console{t: t, dir: dir, adapt: adapt}, newCluster(t).net + "1"}
	g.prelude = g.section("Start")[0]
	g.atEnd("docker logs --tail 30 mqedge ; docker logs --tail 30 next", "docker rm -f mqedge next ; docker volume rm mqedge")
	return g
}

func (g dockerGuide) section(heading string) []string {
	g.t.Helper()
	return documentedCommands(g.t, "../docs/guides/container.md", heading)
}

// configure runs init for a node.
func (g dockerGuide) configure(node, bind string) {
	g.t.Helper()
	commands := strings.Join(g.section("Write the configuration"), " && ")
	g.run(replaceAll(g.t, commands, map[string]string{"init 127.0.0.1 --bind 127.0.0.1": "init " + node + " --bind " + bind}))
	g.install("mqedge/mqedge.yaml")
}

// install makes a file the configuration, with an admin address that no other test has.
func (g dockerGuide) install(file string) {
	g.t.Helper()
	g.run(fmt.Sprintf(`{ cat %s; echo "admin: {bind: '%s:9901'}"; } > edited`, file, g.host), "install -m 644 edited mqedge/mqedge.yaml")
}

// serve starts an edge and its devices.
func (g dockerGuide) serve() *countingDevices {
	g.t.Helper()
	g.configure(startBroker(g.t).Addr(), g.host)
	g.run(g.section("Start")...)
	return g.connect(g.host + ":8883")
}

func (g dockerGuide) connect(address string) *countingDevices {
	g.t.Helper()
	return startCountingDevices(g.t, guideDevices, address, filepath.Join(g.dir, "mqedge/cert.pem"))
}

func (g dockerGuide) initWithoutDirectory() {
	g.run("install -d -m 755 foreign")
	for _, options := range []string{"", "--user 0", "-v /etc/foreign:/etc/mqedge"} {
		g.refused("docker run --rm --network none "+options+" mqedge:0.1.0 init 127.0.0.1 --offline", `-v "$PWD:/etc/mqedge"`)
	}
}

func (g dockerGuide) importNginx() {
	g.run("install -d -m 755 nginx/ mqedge/")
	must.Succeed(g.t, os.WriteFile(filepath.Join(g.dir, "nginx/nginx.conf"), fmt.Appendf(nil, `stream {
		log_format basic 'logged $protocol';
		access_log /var/log/nginx/access.log basic;
		error_log /var/log/nginx/error.log;
		server { listen %s:1884; proxy_pass %s; proxy_protocol on; }
	}`, g.host, startBroker(g.t).Addr()), 0o600))
	g.run(documentedCommands(g.t, "../docs/start/migrate.md", "In a container")...)
	g.install("mqedge.yaml")
	g.run(g.section("Start")...)
	g.await("docker exec mqedge /mqedge health")
	must.Succeed(g.t, mustConnect(g.t, g.host+":1884", nil, "device").leave())
	g.await("docker logs mqedge", "logged TCP")
}

func (g dockerGuide) restart() {
	devices := g.serve()
	g.run(g.section("Restart")...)
	devices.wantDisconnects(guideDevices)
}

func (g dockerGuide) replace() {
	devices := g.serve()
	for _, step := range []struct{ heading, survivor string }{{"Roll back", "mqedge"}, {"Finish", "next"}, {"Finish", "next"}} {
		g.run(g.section("Replace")...)
		if step.heading == "Roll back" {
			g.await("docker exec next /mqedge status", "waiting in another container")
		}
		want := g.run("docker inspect -f {{.Id}} " + step.survivor)
		g.run(g.section(step.heading)...)
		devices.wantDisconnects(0)
		if got := g.run("docker inspect -f {{.Id}} mqedge"); got != want {
			g.t.Errorf("%s left container %s, want %s", step.heading, got, want)
		}
	}
}

// tooSmall starts containers that can run the program, but cannot hold the connections. The program's pages count against the memory limit,
// and each command or health check in the container is a further process. With less memory they evict each other's pages and barely run.
func (g dockerGuide) tooSmall() {
	devices := g.serve()
	for limit, reason := range map[string]string{"--memory 36m": "too little memory", "--ulimit nofile=200": "too few open files"} {
		g.run("run_edge --name next --no-healthcheck " + limit + " mqedge:0.2.0")
		g.await("docker exec mqedge /mqedge status", "waiting in another container")
		g.refused(g.section("Replace")[2], reason)
		g.run("docker stop next && docker rm next")
		devices.wantDisconnects(0)
	}
}

func (g dockerGuide) publishedPort(h *dockerHost) {
	node := h.run(g.t, "-e", "EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true")
	g.prelude = replaceAll(g.t, g.prelude, map[string]string{"--network host": "-p 127.0.0.1::8883"})
	g.configure(node.inspect("{{.NetworkSettings.IPAddress}}")+" --offline", "0.0.0.0:8883")
	g.run(g.section("Start")...)
	devices := g.connect(g.run("docker port mqedge 8883"))
	g.run(g.section("Replace")[1])
	g.await("docker exec next /mqedge health")
	g.refused(g.section("Replace")[2], "network")
	g.refused("docker exec mqedge /mqedge upgrade", "network")
	g.run("docker rm -f next")
	devices.wantDisconnects(0)
}

// privilegedPort uses the network of a broker's container as that of the host, whose settings a test must not change.
func (g dockerGuide) privilegedPort(h *dockerHost) {
	hostWithPortsFrom := func(port string) string {
		return "--network container:" + h.run(g.t, "--sysctl", "net.ipv4.ip_unprivileged_port_start="+port).name
	}
	usual, lowered := hostWithPortsFrom("1024"), hostWithPortsFrom("443")
	g.run("install -d -m 755 mqedge/",
		`echo 'listeners: {mqtt: {bind: "127.0.0.1:443", upstream: emqx}}' > plain`,
		`echo 'upstreams: {emqx: {endpoints: [{address: "127.0.0.1:1883"}]}}' >> plain`)
	g.install("plain")
	g.prelude = replaceAll(g.t, g.prelude, map[string]string{"--network host": ""})
	g.run("run_edge --name mqedge --cap-add NET_BIND_SERVICE " + usual + " mqedge:0.1.0")
	g.await("docker logs mqedge", "permission denied", "--user 0")
	for _, options := range []string{lowered, usual + " --user 0 --cap-add NET_BIND_SERVICE"} {
		g.run("docker rm -f mqedge", "run_edge --name mqedge "+options+" mqedge:0.1.0")
		g.await("docker exec mqedge /mqedge status", "127.0.0.1:443")
	}
}
