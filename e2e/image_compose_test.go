package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// composeProject is a copy of a directory in deploy/compose/host-network.
type composeProject struct{ *console }

// One host has all three roles of the example. Each is replaced as its README says, while devices publish and hooks are called.
func TestDockerComposeReplacesEveryRoleWithoutADisconnect(t *testing.T) {
	t.Parallel()
	h, image, c := needDocker(t), importImage(t), newCluster(t)
	host, hookServer := c.net+"1", startSlowProvider(t)
	socket := ownEngine(t)
	must.Succeed(t, os.Chmod(socket, 0o666))
	local := strings.NewReplacer(
		"mqedge:latest", image, "1048576", "4096", "- "+engineSocket, "- "+socket,
		"10.0.0.0/8", "127.0.0.0/8", "0.0.0.0:", host+":", "127.0.0.1:", host+":",
		"10.0.0.21:9000", hookServer.addr, "- {address: 10.0.0.22:9000}", "",
	)
	h.run(t, "--network", "host", "--label", "mqedge.service=emqx",
		"-e", "EMQX_LISTENERS__TCP__DEFAULT__BIND="+host+":21871", "-e", "EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true")

	edge, broker := newComposeProject(t, "edge", c, local), newComposeProject(t, "broker", c, local)
	edge.edit("mqedge/mqedge.yaml", strings.NewReplacer("\ngossip:", fmt.Sprintf("\nadmin: {bind: '%s:9901'}\ngossip:\n  bind: %[1]s:7946", host)))
	pki := newAuthority(t)
	pair := pki.issue("edge", issued("localhost"))
	edge.run("install -D -m 644 "+pair.cert+" certs/cert.pem", "install -m 644 "+pair.key+" certs/key.pem", "docker compose up -d")
	broker.run("echo COMPOSE_FILE=compose.yaml:compose.hooks.yaml >> .env", "docker compose up -d agent hooks")
	broker.await("docker compose exec hooks /mqedge health")
	devices := startCountingDevices(t, guideDevices, host+":8884", pki.file())

	edge.checkBadFile()
	edge.replace("compose.yaml", "mqedge", "spare")
	devices.wantDisconnects(0)
	edge.beginAgain()
	devices.wantDisconnects(0)
	broker.replace("compose.yaml", "agent", "agent-spare")
	checkCalls := keepBusy(t, dialWire(t, host+":9000"))
	broker.replace("compose.hooks.yaml", "hooks", "hooks-spare")
	checkCalls()
	devices.wantDisconnects(0)
	if log := edge.run("docker compose logs mqedge"); strings.Contains(log, "endpoint was withdrawn") {
		t.Error("the replacement of the agent withdrew its endpoint")
	}
}

func newComposeProject(t *testing.T, role string, c *cluster, local *strings.Replacer) composeProject {
	t.Helper()
	compose := "docker compose"
	if dockerCommand(t.Context(), "compose", "version").Run() != nil {
		compose = "docker-compose"
		testneed.Program(t, compose)
	}
	withoutTerminal := strings.NewReplacer("docker compose exec", compose+" exec -T", "docker compose", compose)
	p := composeProject{&console{t: t, dir: filepath.Join(t.TempDir(), uniqueDockerName()), adapt: withoutTerminal.Replace}}
	must.Succeed(t, os.CopyFS(p.dir, os.DirFS("../deploy/compose/host-network/"+role)))
	for file := range strings.FieldsSeq(p.run("find . -name '*.yaml'")) {
		p.edit(file, local)
	}
	mustWrite(t, filepath.Join(p.dir, "gossip.keys"), []byte(c.keys))
	const forEMQX = "EMQX_COOKIE=unused\nEMQX_SEEDS=unused\nEMQX_DASHBOARD__DEFAULT_PASSWORD=unused\n"
	mustWrite(t, filepath.Join(p.dir, ".env"),
		fmt.Appendf(nil, "HOST_IP=%s1\nEDGES=%[1]s1:7946\nDOCKER_GID=999\n%s", c.net, forEMQX))
	p.run("chmod -R a+rX .")
	p.atEnd("docker compose --profile spare logs --tail 30", "docker compose --profile spare down -v -t 1")
	return p
}

func (p composeProject) edit(name string, r *strings.Replacer) {
	p.t.Helper()
	file := filepath.Join(p.dir, name)
	must.Succeed(p.t, os.WriteFile(file, []byte(r.Replace(string(must.Value(os.ReadFile(file))(p.t)))), 0o644))
}

// procedure returns the two commands of the README.
func (p composeProject) procedure() (check, replace string) {
	p.t.Helper()
	commands := documentedCommands(p.t, "../deploy/compose/README.md", "Replace mqedge without a disconnect")
	return commands[0], commands[1]
}

// checkBadFile expects the procedure to begin by naming a mistake. A container that cannot start only causes an error of Docker.
func (p composeProject) checkBadFile() {
	p.t.Helper()
	check, _ := p.procedure()
	p.edit("mqedge/mqedge.yaml", strings.NewReplacer("send_proxy:", "send_prxy:"))
	p.refused(check, "send_prxy: unknown key")
	p.edit("mqedge/mqedge.yaml", strings.NewReplacer("send_prxy:", "send_proxy:"))
}

// beginAgain interrupts the procedure while the spare serves and the old container waits, and then runs it from its beginning.
func (p composeProject) beginAgain() {
	p.t.Helper()
	_, replace := p.procedure()
	firstLine, _, _ := strings.Cut(replace, " && \\\n")
	p.run(firstLine)
	p.await("docker compose exec spare /mqedge status", "waiting in another container")
	p.run(replace)
}

// replace changes a service in its file, as a new image would, and runs the procedure of the README for it.
func (p composeProject) replace(file, service, spare string) {
	p.t.Helper()
	before := p.run("docker compose ps -q " + service)
	p.edit(file, strings.NewReplacer("read_only: true", "read_only: true\n    labels: {version: next}"))
	names := strings.NewReplacer(" mqedge", " "+service, " spare", " "+spare)
	check, replace := p.procedure()
	p.run(names.Replace(check), names.Replace(replace))
	if p.run("docker compose ps -q "+service) == before {
		p.t.Errorf("%s still has its old container", service)
	}
}
