package e2e

import (
	"slices"
	"sync"
	"syscall"
	"testing"
)

func TestAScriptDrainsTheLastEndpointOnlyWithYes(t *testing.T) {
	t.Parallel()
	a, b := startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
	e := start(t, mqttTo("emqx", "endpoints: "+endpoints(a, b)))
	e.command("drain", a)
	devices := crowd(t, e, 4)
	for _, flags := range []string{b + " --wait", b + " --force", b + " --local", "--host 127.0.0.1"} {
		e.begin("drain "+flags).wantExit(1, "nothing was drained", "--yes")
	}
	e.awaitDrain("emqx", b, "")

	e.command("drain", b, "--keep", "--yes")
	e.command("drain", b, "--keep")
	e.begin("drain "+b).wantExit(1, "nothing was drained", "--yes") // Unlike the drain in force, it would disconnect the clients.
	for _, d := range devices {
		if err := d.ping(); err != nil {
			t.Errorf("a refused drain has disconnected a device: %v", err)
		}
	}

	e.command("drain", b, "--yes", "--wait")
	e.command("drain", b, "--wait")
	e.command("drain", a, "--wait")
	e.awaitActive("mqtt", 0)
}

func TestOfTwoSimultaneousDrainsThatWouldLeaveNoEndpointOneIsRefused(t *testing.T) {
	t.Parallel()
	nodes := []string{startFake(t, acknowledge).address(), startFake(t, acknowledge).address()}
	e := start(t, mqttTo("emqx", "endpoints: "+endpoints(nodes...)))
	codes := make([]int, len(nodes))
	var scripts sync.WaitGroup
	for i, node := range nodes {
		scripts.Go(func() { _, _, codes[i] = run(t, "drain", "--admin", e.admin, node) })
	}
	scripts.Wait()
	if slices.Sort(codes); !slices.Equal(codes, []int{0, 1}) {
		t.Errorf("exit codes = %v, want 0 and 1", codes)
	}
	mustConnect(t, e.addr("mqtt"), nil, "served")
}

func TestAWaitDoesNotMissAnEdgeThatHasStoppedInOrder(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	e, stopped := s.edge(mqedge), s.edge(mqedge)
	e.awaitMember("host-2", "alive")
	stopped.signal(syscall.SIGTERM)
	stopped.exit()
	e.awaitMetric("mqedge_gossip_members", 1)
	e.begin("drain --wait emqx " + s.plain).wantExit(0)
}
