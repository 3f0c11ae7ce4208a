package admin_test

import (
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"

	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/proxy"
)

// withRoutesAndReconnects returns a scene in which every section of the page is visible.
func withRoutesAndReconnects() *admintest.Scene {
	s := failing()
	s.LoopWithRandomIDs("2001:db8::99", time.Now())
	s.Fight("meter-0001", time.Now(), "203.0.113.7", "198.51.100.24")
	s.Now.Listeners[0].Routes = []proxy.RouteStats{
		{Name: "client_id test-*", Share: 100, Clients: 12},
		{Name: "sni mqtt.example.com", Share: 20, Upstream: "emqx-new", Clients: 120_400, Connections: 9642},
		{Share: 100, Upstream: "emqx", Clients: 1_782_700, Connections: 38_568},
	}
	s.Now.Listeners[0].Shares = &maintenance.Shares{
		ByHand: []maintenance.ByHand{{Route: "sni mqtt.example.com", Upstream: "emqx-new", InFile: 5, By: "by hand on edge-2", Since: noon}},
	}
	return s
}

func showsRoutes(t *testing.T, b *browser) {
	s := withRoutesAndReconnects()
	s.Now.Listeners[0].Shares.Eviction = &maintenance.ShareEviction{Clients: 7000, Evicted: 1200, Paused: "no endpoint works"}
	s.Now.Listeners[0].Shares.Eviction.Remedy = maintenance.Remedy{Force: "mqedge route a --force", Cancel: "mqedge route a b 0%"}
	p, _ := watch(t, b, s)
	command(p, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"})
	p.says("UTC+05:30")
	p.says("set by hand on edge-2 at 2026-05-04 17:30:00. The configuration file says 5%.")
	p.says("1,200 of 7,000 clients moved to the new upstream. The move is paused: no endpoint works;")
	p.says("to force the move: mqedge route a --force; to cancel the move: mqedge route a b 0%")
	p.until(`[...document.querySelectorAll("#routes tbody tr")].map((r) => [...r.children].slice(2).map((c) => c.textContent).join("|")).join(" ") ===
		"refused|–|–|12 emqx-new|20%|9,642|120,400 emqx|–|38,568|1,782,700"`)
	s.Locked(func() { s.Now.Listeners[0].Routes = nil })
	p.until(`document.querySelector("#routes").hidden`)
	p.clean()
}
