package e2e

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"
)

func TestLongNoCommandClaimsAnEdgeThatIsCutOff(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	e, lost := s.edge(mqedge), s.edge(mqedge)
	e.awaitMember("host-2", "alive")
	lost.signal(syscall.SIGKILL) // Gossip cannot tell this from a partition.
	lost.exit()
	e.awaitMember("host-2", "silent")

	target := " emqx " + s.plain
	for _, line := range []string{
		"drain --dry-run" + target, "drain" + target, "enable" + target, "rebalance emqx", "rebalance emqx --cancel",
		"route mqtt next 10%", "route mqtt --force", "kick dev --for 1h", "kick --undo dev", "kick --username acme --for 1h --yes",
	} {
		if out := e.command(strings.Fields(line)...); strings.Contains(out, "all edges") || !strings.HasSuffix(out, "mqedge forget host-2\n") {
			t.Errorf("mqedge %s claims all edges, or does not end with the warning:\n%s", line, out)
		}
	}
	for _, line := range []string{"drain --dry-run --json" + target, "kick --username acme --for 1h --yes --json"} {
		if out := e.command(strings.Fields(line)...); !json.Valid([]byte(out)) || !strings.Contains(out, `"all edges"`) {
			t.Errorf("the JSON of mqedge %s has changed:\n%s", line, out)
		}
	}
	e.begin("drain --wait"+target).wantExit(4, "host-2 is silent", "mqedge forget host-2")
	if out := e.command("drain", "--local", "--wait", "emqx", s.plain); strings.Contains(out, "warning") {
		t.Errorf("a local drain warns:\n%s", out)
	}
	e.command("forget", "host-2")
	e.begin("drain --wait" + target).wantExit(0)
	e.wantOutput("enable"+target, 0, "enabled on all edges")
}
