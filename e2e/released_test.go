package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// release is a released version. Later versions must be compatible with it.
type release struct {
	commit string
	// hasShares is set if the version has shares, blocks, host drains and drain --wait.
	hasShares bool
	// handsOverClients is set if its upgrades pass on open MQTT connections.
	handsOverClients bool
	// hasReferencePages is set if its reasons and metrics are in docs/reference.
	hasReferencePages bool
	build             func() (dir string, err error)
}

var (
	firstRelease  = release{commit: "85c2d3c"}.builtOnce()
	secondRelease = release{commit: "155e789", hasShares: true, handsOverClients: true}.builtOnce()
	thirdRelease  = release{commit: "14d0f7ea", hasShares: true, handsOverClients: true}.builtOnce()
	fourthRelease = release{commit: "b0be74ef", hasShares: true, handsOverClients: true, hasReferencePages: true}.builtOnce()
	fifthRelease  = release{commit: "02dbe286", hasShares: true, handsOverClients: true, hasReferencePages: true}.builtOnce()
	sixthRelease  = release{commit: "8d32f5b8", hasShares: true, handsOverClients: true, hasReferencePages: true}.builtOnce()
)

// builtOnce returns the release with a function that builds it once for all tests.
func (r release) builtOnce() release {
	r.build = sync.OnceValues(func() (string, error) { return buildCommit(r.commit) })
	return r
}

// eachRelease runs a test with every released version, in parallel.
func eachRelease(t *testing.T, test func(*testing.T, release)) {
	withReleases(t, test, firstRelease, secondRelease, thirdRelease, fourthRelease, fifthRelease, sixthRelease)
}

// eachReleaseBeforeTheFourth is eachRelease with the versions that know neither groups of clients nor problems.
func eachReleaseBeforeTheFourth(t *testing.T, test func(*testing.T, release)) {
	withReleases(t, test, firstRelease, secondRelease, thirdRelease)
}

// eachEarlyRelease is eachRelease with the versions that neither report to other edges nor hand over hook connections.
func eachEarlyRelease(t *testing.T, test func(*testing.T, release)) {
	withReleases(t, test, firstRelease, secondRelease)
}

func withReleases(t *testing.T, test func(*testing.T, release), releases ...release) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			r.source(t) // A test states its needs before it starts anything.
			test(t, r)
		})
	}
}

// buildCommit returns a directory with the source of a commit and its program.
func buildCommit(commit string) (dir string, err error) {
	if dir, err = os.MkdirTemp(filepath.Dir(mqedge), "released-"); err != nil { // TestMain deletes it
		return "", err
	}
	archive := exec.Command("git", "archive", commit)
	archive.Dir = ".." // the whole repository
	var message bytes.Buffer
	archive.Stderr = &message
	tar, err := archive.Output()
	if err != nil {
		return "", fmt.Errorf("cannot read commit %s, which needs git and the complete history: %w: %s", commit, err, message.Bytes())
	}
	unpack := exec.Command("tar", "-x", "-C", dir)
	unpack.Stdin = bytes.NewReader(tar)
	if out, err := unpack.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	// The standard library and the dependencies come from the build cache. Without optimisation the rest compiles much faster.
	return dir, program.BuildIn(dir, "mqedge", "./cmd/mqedge", "-gcflags=github.com/mqedge/mqedge/...=-N -l -dwarf=false")
}

// source returns the directory with the source and the program. It skips the test if they are not available.
func (r release) source(t testing.TB) string {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestCompat") {
		t.Fatal("begin the name of this test with TestCompat, so that `make test-long` runs it and `make test` builds no released version")
	}
	var dir string
	testneed.Feature(t, "releases", func() (err error) {
		dir, err = r.build()
		return err
	})
	return dir
}

func (r release) program(t testing.TB) string { return filepath.Join(r.source(t), "mqedge") }

// withProgram replaces the program before launch.
func (e *edge) withProgram(program string) *edge {
	e.cmd.Path, e.cmd.Args[0] = program, program
	return e
}

func TestCompatAnUpgradeFromTheReleasedVersionAndBackLosesNothing(t *testing.T) {
	eachRelease(t, upgradeLosesNothing)
}

func upgradeLosesNothing(t *testing.T, r release) {
	before := r.program(t)
	pki, good, drained := newAuthority(t), startFake(t, acknowledge), startFake(t, acknowledge)
	p := startProvider(t, "127.0.0.1:0", "client.authenticate")
	l := newUpgradable(t, fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}
upstreams:
  emqx: {endpoints: %s}
  hooks: {endpoints: %s, exhook: {}}
`, pki.server().yaml(), endpoints(good.address(), drained.address()), endpoints(p.addr)))
	l.install(before)
	l.launch()
	l.awaitReady()
	clients := rememberingClients(pki)
	for _, client := range clients {
		resumes(t, l.edge, "mqtts", client)
	}
	if _, errs, code := run(t, "drain", "emqx", drained.address(), "--admin", l.admin); code != 0 {
		t.Fatal(errs)
	}
	loaded, err := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
	must.Succeed(t, err)
	for _, next := range []struct{ name, program string }{{"today's", mqedge}, {"the released one", before}, {"today's again", mqedge}} {
		l.install(next.program)
		l.upgrade()
		for version, client := range clients {
			if !resumes(t, l.edge, "mqtts", client) {
				t.Errorf("%s, TLS %x: a full handshake", next.name, version)
			}
		}
		came := drained.came()
		for range 4 {
			resumes(t, l.edge, "mqtts", clients[0x0304])
		}
		if drained.came() != came {
			t.Errorf("%s: a client came to the drained endpoint", next.name)
		}
		node := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
		if got, err := node.authenticate("device"); err != nil || got != allowed {
			t.Errorf("%s: a hook was answered with %q, %v", next.name, got, err)
		}
	}
	p.Stop()
	if again, err := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.2", insecure.NewCredentials()).load(); err != nil || again != loaded {
		t.Errorf("without a provider EMQX gets %q, %v, want %q", again, err, loaded)
	}
}

func TestCompatReleasedAndCurrentVersionsFormOneCluster(t *testing.T) {
	eachRelease(t, versionsFormOneCluster)
}

func versionsFormOneCluster(t *testing.T, r release) {
	before := r.program(t)
	for _, programs := range []struct{ name, agent, old, new string }{
		{"a released agent", before, before, mqedge},
		{"an agent of today", mqedge, mqedge, before},
	} {
		t.Run(programs.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			a, b := startFake(t, acknowledge), startFake(t, acknowledge)
			agent := c.prepare(c.section(announced(a.address()) + ", " + announced(b.address()))).withProgram(programs.agent)
			agent.launch()
			agent.awaitReady()
			var edges []*edge
			for _, program := range []string{programs.old, programs.new} {
				e := c.prepare(c.edgeConfig("gossip: emqx", ", state_file: state")).withProgram(program)
				e.launch()
				e.awaitReady()
				edges = append(edges, e)
			}
			for i, e := range edges {
				e.awaitEndpoints("emqx", a.address(), b.address())
				e.awaitMetric("mqedge_gossip_members", 3)
				e.command("drain", "emqx", a.address())
				edges[1-i].awaitDrain("emqx", a.address(), fmt.Sprintf("drained by hand on host-%d", i+2)) // the agent is host-1
				edges[1-i].command("enable", "emqx", a.address())
				e.awaitDrain("emqx", a.address(), "")
			}
			agent.signal(syscall.SIGTERM)
			agent.exit()
			for _, e := range edges {
				e.awaitEndpoints("emqx")
			}
		})
	}
}

func TestCompatStateFilesWorkInTheReleasedAndTheCurrentVersion(t *testing.T) {
	eachRelease(t, stateFilesWorkInBothVersions)
}

func stateFilesWorkInBothVersions(t *testing.T, r release) {
	before := r.program(t)
	for _, programs := range [][2]string{{before, mqedge}, {mqedge, before}} {
		c := newCluster(t)
		node := startFake(t, acknowledge)
		p := startProvider(t, "127.0.0.1:0", "client.authenticate", "message.publish")
		config := strings.Replace(c.fedByGossip(", state_file: gossip.state"), "upstreams:\n", fmt.Sprintf(
			"  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}\nupstreams:\n  hooks: {endpoints: %s, exhook: {state_file: hooks.state}}\n", endpoints(p.addr)), 1)
		first := c.prepare(config).withProgram(programs[0])
		first.launch()
		agent := c.agentWith(announced(node.address()))
		first.awaitReady()
		first.awaitEndpoints("emqx", node.address())
		loaded, err := startEMQX(t, first.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
		must.Succeed(t, err)
		agent.signal(syscall.SIGKILL)
		agent.exit()
		first.signal(syscall.SIGTERM)
		first.exit()
		p.Stop()

		second := c.prepare(config).withProgram(programs[1])
		for _, file := range []string{"gossip.state", "hooks.state"} {
			mustWrite(t, second.path(file), mustRead(t, first.path(file)))
		}
		second.launch()
		second.awaitReady()
		mustConnect(t, second.addr("mqtt"), nil, "again")
		again, err := startEMQX(t, second.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
		if err != nil || again != loaded {
			t.Errorf("%v: without a provider EMQX gets %q, %v, want %q", programs, again, err, loaded)
		}
	}
}
