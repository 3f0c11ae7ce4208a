package admin_test

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
)

func groupsByNode(t *testing.T, b *browser) {
	s := admintest.Nodes(time.Now(), 5, 3, 2)
	s.Change("10.0.0.2:1884", func(e *admin.Endpoint) { e.Drained, e.Connections, e.Reason = true, 900, "drained by hand" })
	s.Happened("warn", "endpoint is down", "upstream", "emqx", "node", "node5")
	p, _ := watch(t, b, s, screen(1440, 900, false))
	for _, text := range []string{
		"6 problems need attention", "node4, node5: down in upstream emqx: connect failed: connection refused", "node5: endpoint is down",
		"5 nodes, 15 endpoints: 8 up, 1 draining, 6 down", "2 up, 1 draining", "responds; drained by hand", "1,100",
	} {
		p.says(text)
	}
	p.until(visibleKinds + `.length === 1`)
	const labels = `[...document.querySelectorAll("#pools tbody th")].map((c) => c.textContent).join(" ")`
	p.until(labels + `.startsWith("node4 10.0.0.4:1883 10.0.0.4:1884 10.0.0.4:1885 node5 ")`)
	p.picture("nodes")
	value[bool](p, `[...document.querySelectorAll("#pools .sort")].find((b) => b.textContent === "Active").click(), true`)
	p.until(labels + `.startsWith("node2 10.0.0.2:1884 10.0.0.2:1883 10.0.0.2:1885 node1 ")`)
	p.clean()
}

func drainsNodeFromItsRow(t *testing.T, b *browser) {
	s := admintest.Busy()
	for _, address := range []string{"10.0.0.11:1883", "10.0.0.12:1883"} {
		s.Change(address, func(e *admin.Endpoint) { e.Node = "emqx@one" })
	}
	p, _ := watch(t, b, s)
	p.press("Drain emqx@one of emqx")
	p.says("Drain emqx@one?")
	p.press("Drain and move clients")
	p.until(`!document.querySelector("dialog[open]")`)
	p.press("Enable emqx@one of emqx")
	p.says("will use this node again")
	p.press("Enable")
	p.until(`document.querySelector("[aria-label='Drain emqx@one of emqx']")`)
}

func warnsByTarget(t *testing.T, b *browser) {
	p, _ := watch(t, b, admintest.Nodes(time.Now(), 1, 3, 0))
	p.press("Drain 10.0.0.1:1883 of emqx")
	p.says("Node node1 will get no new connections")
	p.says("clients will be refused")
	p.click("[value=one]")
	p.says("no new connections to this endpoint")
	p.until(`!document.querySelector("#dialog").textContent.includes("clients will be refused")`)
}
