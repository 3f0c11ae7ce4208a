package e2e

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// failoverRig runs the file of init --fast-failover, with a device on each of three nodes.
type failoverRig struct {
	*edge
	trust   *tls.Config
	nodes   []*broker.Node
	devices map[*broker.Node]*device
}

func startFailoverRig(t *testing.T) *failoverRig {
	pki, cluster := newAuthority(t), broker.NewCluster()
	r := &failoverRig{trust: pki.trusting(), devices: make(map[*broker.Node]*device)}
	pair := pki.server()
	args := []string{"--fast-failover", "--cert", pair.cert, "--key", pair.key}
	for range 3 {
		_, node := startStandIn(t, cluster, broker.Options{Addr: "127.0.0.2:0"})
		r.nodes = append(r.nodes, node)
		args = append(args, node.Addr())
	}
	_, file := runInit(t, t.TempDir(), args...)
	// These two changes only shorten the test.
	r.edge = start(t, strings.Replace(file, "{type: mqtt}", "{type: mqtt, interval: 2s}", 1)+"drain: {over: 0s}\n")
	r.awaitVerdicts("emqx", "passes", 3)
	r.connectDevices(t)
	return r
}

func (r *failoverRig) connectDevices(t *testing.T) {
	for i := 0; len(r.devices) < len(r.nodes); i++ {
		id := fmt.Sprint("device-", i)
		d := mustConnect(t, r.addr("mqtts"), r.trust, id)
		for _, node := range r.nodes {
			if slices.ContainsFunc(node.Clients(), func(c broker.Client) bool { return c.ID == id }) {
				r.devices[node] = d
			}
		}
	}
}

func TestFastFailoverDisconnectsOnlyTheDevicesOfAFrozenNode(t *testing.T) {
	t.Parallel()
	r := startFailoverRig(t)
	failed, healthy := r.nodes[0], r.nodes[1:]
	failed.SetFault(broker.Hung)
	awaitClosed(t, r.devices[failed])
	for _, node := range healthy {
		must.Succeed(t, r.devices[node].ping())
	}
	must.Succeed(t, mustConnect(t, r.addr("mqtts"), r.trust, "newcomer").ping())
}

func TestLongFastFailoverDisconnectsNobodyWithoutAMajority(t *testing.T) {
	t.Parallel()
	r := startFailoverRig(t)
	for _, node := range r.nodes {
		node.SetFault(broker.NotDelivering)
	}
	r.awaitVerdicts("emqx", "split", 3)
	for _, node := range r.nodes {
		node.SetFault(broker.Healthy)
	}
	r.awaitVerdicts("emqx", "passes", 3)
	for _, d := range r.devices {
		must.Succeed(t, d.ping())
	}
}

func TestLongInitAddsFastFailoverOnlyIfTheDeliveryCheckWorks(t *testing.T) {
	t.Parallel()
	nodes, last := startNodesForInit(t, broker.Options{})
	dir := t.TempDir()
	runInit(t, dir, append(nodes, "--offline")...)
	file := filepath.Join(dir, "mqedge.yaml")
	wantOutput := func(words ...string) {
		t.Helper()
		out, err := exec.Command(mqedge, "init", "--from", file, "--fast-failover").CombinedOutput()
		if err != nil || !containsAll(string(out), words) {
			t.Fatalf("init ended with %v, want success and %q in:\n%s", err, words, out)
		}
	}
	wantOutput("on_down: close", "delivery: {}", "node.dist_net_ticktime")

	must.Succeed(t, os.Rename(file+".new", file))
	last.SetFault(broker.Alone)
	wantOutput("--fast-failover has no effect on upstream emqx", "nothing was written")
}
