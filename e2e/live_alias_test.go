package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

// startWithHostName starts an edge that lists node a as localhost, and connects a device to it. It also returns the configuration in which that
// endpoint has its IP address and the node n1.
func startWithHostName(t *testing.T) (r *liveRig, d *liveDevice, named string) {
	t.Helper()
	c := broker.NewCluster()
	a, _ := startStandIn(t, c, broker.Options{Addr: "127.0.0.1:0"})
	b, _ := startStandIn(t, c, broker.Options{Addr: "127.0.0.3:0"})
	r = newLiveRig(t, a, b)
	config := r.config("move: live")
	r.configure(strings.Replace(config, a.tcp, strings.Replace(a.tcp, a.host, "localhost", 1), 1))
	r.start()
	named = strings.Replace(config, strings.Trim(endpoints(a.tcp), "[]"), fmt.Sprintf("{address: %q, node: n1}", a.tcp), 1)
	return r, r.device("tcp", plainKind), named
}

// wantOfDrain drains n1 with a flag, and expects success and these texts.
func (r *liveRig) wantOfDrain(flag string, texts ...string) {
	r.t.Helper()
	out, errs, code := run(r.t, "drain", "--admin", r.admin, "n1", "--over", "1s", flag)
	for _, text := range texts {
		if code != 0 || !strings.Contains(out, text) {
			r.t.Errorf("drain %s exits with %d, want 0 and %q:\n%s%s", flag, code, text, out, errs)
		}
	}
}

func TestADrainMovesTheClientsOfAReplacedAddressAndWarnsOfAPortWithoutANode(t *testing.T) {
	t.Parallel()
	r, moving, named := startWithHostName(t)
	staying := r.device("ws", plainKind)
	r.configure(named)
	r.command("reload")
	r.enable(r.b)
	warning := "warning: emqx-ws " + r.a.ws + " keeps its clients"
	r.wantOfDrain("--dry-run", "1 client can move live", warning)
	underTraffic([]*liveDevice{moving, staying}, func() { r.wantOfDrain("--wait", "1 client moved live", warning) })
	r.awaitOn(r.b, 1)
}

func TestADrainCountsTheClientsOfARenamedUpstream(t *testing.T) {
	t.Parallel()
	r, d, named := startWithHostName(t)
	r.configure(strings.NewReplacer("emqx}", "renamed}", "emqx,", "renamed,", "emqx:", "renamed:").Replace(named))
	r.command("reload")
	r.enable(r.b)
	r.wantOfDrain("--wait", "1 had to reconnect")
	d.awaitEnd()
}
