package e2e

import (
	"fmt"
	"strings"
	"testing"
)

func TestWithoutADefaultRouteTheGossipAddressMustBeUnambiguous(t *testing.T) {
	t.Parallel()
	n := newInternet(t, "alone", 1)
	h, c := n.hosts[0], newCluster(t)
	config := func(more string) string {
		return fmt.Sprintf("gossip: {bind: '0.0.0.0:7946', key_file: keys, announce: [{service: emqx, address: ':1883'}]%s}\n", more)
	}

	undecided := h.prepare(c, config(""))
	undecided.launch()
	if code, says := undecided.exit(), undecided.stderr.String(); code != 1 || !strings.Contains(says, "set gossip.advertise to one of ") || !containsAll(says, []string{"10.77.0.1 (gossip)", "10.78.0.1 (data)"}) {
		t.Errorf("two addresses: exit code %d: %s", code, says)
	}
	decided := h.prepare(c, config(", allow: [10.78.0.0/24]"))
	decided.launch()
	decided.awaitLog("gossip started", "advertise=10.78.0.1:7946")
	decided.end()

	n.ip("-n", h.namespace, "link", "set", "data", "down")
	alone := h.prepare(c, config(""))
	alone.launch()
	alone.awaitLog("gossip started", "advertise=10.77.0.1:7946")
}
