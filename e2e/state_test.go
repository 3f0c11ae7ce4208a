package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// statefulSite has an edge's configuration that names no state file, but has commands, gossip and hooks to keep.
type statefulSite struct {
	*cluster
	config string
	node   string
	server *provider
	agent  *edge
}

func newStatefulSite(t *testing.T) *statefulSite {
	s := &statefulSite{cluster: newCluster(t), node: startFake(t, acknowledge).address()}
	s.server = startProvider(t, "127.0.0.1:0", "client.authenticate")
	s.agent = s.agentWith(announced(s.node))
	s.config = strings.Replace(s.fedByGossip(""), "upstreams:\n", fmt.Sprintf(
		"  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}\nupstreams:\n  hooks: {endpoints: %s, exhook: {}}\n",
		endpoints(s.server.addr)), 1)
	return s
}

func (s *statefulSite) wantHooks(e *edge) {
	s.t.Helper()
	hooks, err := startEMQX(e.t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
	if err != nil || !strings.Contains(hooks, "client.authenticate") {
		s.t.Fatalf("EMQX gets the hooks %q, %v", hooks, err)
	}
}

// use gives the edge all three kinds of state.
func (s *statefulSite) use(e *edge) {
	e.awaitEndpoints("emqx", s.node)
	e.ownCommand("kick", "stolen", "--for", "1h")
	s.wantHooks(e)
}

// silence ends the agent and the hook server, so that the edge can get its state only from files.
func (s *statefulSite) silence() {
	s.agent.signal(syscall.SIGKILL)
	s.agent.exit()
	s.server.Stop()
}

func (s *statefulSite) wantState(e *edge) {
	e.awaitBlock("stolen", true)
	e.awaitEndpoints("emqx", s.node)
	s.wantHooks(e)
}

// awaitSaved waits until the default state files have what use has given the edge.
func (s *statefulSite) awaitSaved(e *edge) {
	for file, want := range map[string]string{"records": `"kind"`, "gossip": s.node, "hooks-hooks": "client.authenticate"} {
		eventually(s.t, func() string {
			if data, _ := os.ReadFile(e.path("mqedge.yaml." + file)); !strings.Contains(string(data), want) {
				return fmt.Sprintf("mqedge.yaml.%s lacks %s", file, want)
			}
			return ""
		})
	}
}

// startIn starts a new process with the directory and the configuration file of one that has ended.
func startIn(ended *edge) *edge {
	next := newEdge(ended.t, "")
	next.dir, next.cmd.Dir, next.cmd.Args = ended.dir, ended.dir, []string{mqedge, "run", "mqedge.yaml"}
	next.launch()
	next.awaitReady()
	return next
}

func TestStateSurvivesACrashWithoutAnyKey(t *testing.T) {
	t.Parallel()
	s := newStatefulSite(t)
	e := s.prepare(s.config + "auto_reload: true\n")
	e.launch()
	e.awaitReady()
	s.use(e)
	s.awaitSaved(e)
	e.awaitMetric(`mqedge_reloads_total{result="ok"}`, 0)
	e.signal(syscall.SIGKILL)
	e.exit()
	s.silence()
	s.wantState(startIn(e))
}

func TestStateSurvivesTheRemovalOfItsKeys(t *testing.T) {
	t.Parallel()
	stateSurvivesTheRemovalOfItsKeys(t, mqedge)
}

func TestCompatTheStateFilesOfInitAreFoundWithoutTheirKeys(t *testing.T) {
	t.Parallel()
	stateSurvivesTheRemovalOfItsKeys(t, previousProgram(t))
}

func stateSurvivesTheRemovalOfItsKeys(t *testing.T, program string) {
	s := newStatefulSite(t)
	withKeys := strings.NewReplacer("exhook: {", "exhook: {state_file: exhook.json", "gossip: {", "gossip: {state_file: gossip.json, ")
	e := s.prepare(withKeys.Replace(s.config)).withProgram(program)
	e.launch()
	e.awaitReady()
	s.use(e)
	s.silence()
	e.configure(s.config)
	s.wantState(e.restart(mqedge))
}

func TestCompatAnUpgradeSavesStateThatHadNoFile(t *testing.T) {
	t.Parallel()
	previous, s := previousProgram(t), newStatefulSite(t)
	l := newUpgradable(t, s.config)
	mustWrite(t, l.path("keys"), []byte(s.keys))
	l.install(previous)
	l.launch()
	l.awaitReady()
	s.use(l.edge)
	s.silence()
	l.upgradeTo(mqedge)
	s.awaitSaved(l.edge)
	l.kill(syscall.SIGTERM)
	l.awaitEnd(l.current())
	s.wantState(startIn(l.edge))
}

func TestAnUpgradeKeepsTheStateFiles(t *testing.T) {
	t.Parallel()
	l := startUpgradable(t, mqttTo("emqx", "endpoints: "+endpoints(startFake(t, acknowledge).address())))
	l.upgradeTo(mqedge)
	l.command("kick", "stolen", "--for", "1h")
	l.upgradeTo(mqedge)
	if others := must.Value(filepath.Glob(l.path("mqedge.yaml.2*")))(t); len(others) > 0 {
		t.Errorf("the upgrades have created %q", others)
	}
}

func TestTheEndpointsOfAnotherClusterAreNotRemembered(t *testing.T) {
	t.Parallel()
	s := newStatefulSite(t)
	e := s.prepare(s.config)
	e.launch()
	e.awaitReady()
	s.use(e)
	e.signal(syscall.SIGTERM)
	e.exit()
	other := startFake(t, acknowledge).address()
	mustWrite(t, e.path("keys"), []byte(gossipKey()))
	e.configure(strings.Replace(s.config, "announce: [", "announce: ["+announced(other), 1))
	startIn(e).awaitEndpoints("emqx", other)
}

func TestOneFileRunTwiceKeepsTwoStates(t *testing.T) {
	t.Parallel()
	config := "listeners: {mqtt: {bind: \"${BIND}\", upstream: emqx}}\nupstreams: {emqx: {endpoints: %s}}\n"
	file := newEdge(t, fmt.Sprintf(config, endpoints(startFake(t, acknowledge).address()))).path("mqedge.yaml")
	launch := func(bind string) *edge {
		e := newEdge(t, "")
		e.cmd.Args, e.cmd.Env = []string{mqedge, "run", file}, append(e.cmd.Env, "BIND="+bind)
		e.launch()
		e.awaitReady()
		return e
	}
	binds := []string{testport.Reserve(t), testport.Reserve(t)}
	for i, e := range []*edge{launch(binds[0]), launch(binds[1])} {
		e.command("kick", binds[i], "--for", "1h")
		e.signal(syscall.SIGTERM)
		e.exit()
	}
	for i, bind := range slices.Backward(binds) {
		e := launch(bind)
		e.awaitBlock(bind, true)
		e.awaitBlock(binds[1-i], false)
	}
}

func TestWithoutAWritableDirectoryTheEdgeServesAndSaysSo(t *testing.T) {
	t.Parallel()
	e := newEdge(t, mqttTo("emqx", "endpoints: "+endpoints(startFake(t, acknowledge).address())))
	must.Succeed(t, os.Chmod(e.dir, 0o777|os.ModeSticky)) // mqedge avoids a directory like /tmp. Root could write to a read-only one.
	e.cmd.Env = append(e.cmd.Env, "XDG_STATE_HOME="+e.path("mqedge.yaml"))
	e.launch()
	e.awaitReady()
	e.awaitReadyz()
	e.awaitStatus("no state directory is writable", "STATE_DIRECTORY")
	e.wantOutput("kick stolen --for 1h", 0, "will forget the command")

	must.Succeed(t, os.Chmod(e.dir, 0o700))
	e.hup()
	e.restart(mqedge).awaitBlock("stolen", true)
}

func TestCheckAndDoctorNeedNoStateFileAndCreateNone(t *testing.T) {
	t.Parallel()
	e := newEdge(t, strings.Replace(hooking("exhook: {}", &provider{addr: deadAddress(t)}), "127.0.0.1:0", testport.Reserve(t), 1))
	for _, args := range [][]string{{"check"}, {"doctor", "--offline"}} {
		stdout, stderr, code := run(t, append(args, "-c", e.path("mqedge.yaml"))...)
		const exitUsage = 2
		if code == exitUsage || strings.Contains(stdout+stderr, "state_file") {
			t.Errorf("%s: exit code %d\n%s%s", args[0], code, stdout, stderr)
		}
	}
	if files := must.Value(os.ReadDir(e.dir))(t); len(files) != 1 {
		t.Errorf("the directory has %v, want only the configuration", files)
	}
}
