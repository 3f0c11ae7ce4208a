package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestLongClonedHostsAreAProblemUntilTheirNodesAreRenamed(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	e := c.prepare(c.section("") + "listeners: {mqtt: {bind: 127.0.0.1:0, upstream: emqx}}\nupstreams: {emqx: {gossip: emqx, send_proxy: v2}}\n")
	e.launch()
	const announce = "{service: emqx, address: ':21871', node: emqx-a}"
	brokers := broker.NewCluster()
	startStandIn(t, brokers, broker.Options{Addr: c.net + "2:21871"})
	startStandIn(t, brokers, broker.Options{Addr: c.net + "3:21871"})
	c.agentWith(announce)
	copied := c.section(announce)
	clone := c.prepare(copied)
	clone.launch()
	clone.awaitReady()
	c.agentWith(announce) // The node has left this host, and its agent has no check that would notice.
	e.awaitReady()

	want := fmt.Sprintf("2 hosts announce node emqx-a, so they are drained and checked as one: host-2 (%s2), host-3 (%[1]s3)", c.net)
	e.awaitProblem("node_duplicated", want)

	clone.reload(strings.Replace(copied, "emqx-a", "emqx-b", 1))
	eventually(t, func() string {
		if all := e.problems(); slices.ContainsFunc(all, func(p listedProblem) bool { return p.Kind == "node_duplicated" }) {
			return fmt.Sprintf("%+v", all)
		}
		return ""
	})
}
