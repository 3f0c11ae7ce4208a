package admin_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/maintenance"
)

func maintained(t *testing.T, b *browser) {
	s := admintest.UnderMaintenance()
	s.Now.Drains.Live = []maintenance.LiveMoves{{Upstream: "emqx", Moved: 8120, Fallbacks: map[string]int{"topic_aliases": 30}, PauseP99: 0.035}}
	p, _ := watch(t, b, s)
	p.says("30 topic_aliases")
	p.says("35 ms")
	p.says("withdrawn by its host")
	p.says("6 endpoints: 2 up, 1 draining, 1 absent, 2 down")
	p.says("removed from the configuration")
	p.says("emqx refuses most of the moved clients")
	p.says("Clients being moved")
	p.says("the drain applies again if the endpoint returns")
	p.press("Enable 10.0.0.19:1883 of emqx")
	p.says("Enable node9")
}

func drainsNode(t *testing.T, b *browser) {
	s := admintest.Busy()
	for _, address := range []string{"10.0.0.11:1883", "10.0.0.12:1883"} {
		s.Change(address, func(e *admin.Endpoint) { e.Node = "emqx@one" })
	}
	p, _ := watch(t, b, s)
	p.says("emqx@one")
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.says("all endpoints of node emqx@one")
	p.press("Drain and move clients")
	p.until(`!document.querySelector("dialog[open]")`)
	p.press("Enable 10.0.0.12:1883 of emqx")
	p.says("will use this endpoint again")
	p.press("Enable")
	p.until(`document.querySelector("[aria-label='Drain 10.0.0.11:1883 of emqx']")`)
}

func forecastsDrains(t *testing.T, b *browser) {
	s := admintest.Busy()
	for _, address := range []string{"10.0.0.11:1883", "10.0.0.12:1883"} {
		s.Change(address, func(e *admin.Endpoint) { e.Node = "emqx@one" })
	}
	s.Forecasts = []maintenance.EdgeForecast{
		{Edge: "edge-1", State: maintenance.Complete, Live: 4000, Reconnect: 500},
		{Edge: "edge-2", State: maintenance.Complete, Live: 1000, Reconnect: 100},
	}
	p, _ := watch(t, b, s)
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.says("On 2 edges, 1,200 clients will be disconnected, and 10,000 can move live.")
	p.says("1,200 in an upstream without “move: live”")
	p.picture("drain-forecast")
	p.click("[value=one]")
	p.says("On 2 edges, 600 clients will be disconnected")
	p.click("[value=local]")
	p.says("On this edge, 500 clients will be disconnected")
	p.click("[value=keep]")
	p.says("On this edge, 4,500 clients will stay connected.")
	p.press("Cancel")

	s.Locked(func() {
		s.Forecasts = []maintenance.EdgeForecast{s.Forecasts[0], {Edge: "edge-2", State: maintenance.Silent}}
		s.Emptied = []string{"websocket"}
	})
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.says("On 1 of 2 edges, at least 1,000 clients will be disconnected")
	p.says("The numbers are incomplete for edge-2 (silent).")
	p.says("No endpoint will be left in websocket")
	p.picture("drain-incomplete")
	p.press("Cancel")

	value[bool](p, `{ const real = fetch; window.fetch = (path, o) => (path.includes("/forecast") ? Promise.reject(new Error("lost")) : real(path, o)); } true`)
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.says("The clients could not be counted: lost")
	if got := s.Calls(); len(got) > 0 {
		t.Errorf("the forecasts have changed something: %q", got)
	}
	p.press("Drain and move clients")
	p.until(`!document.querySelector("dialog[open]")`)
	p.clean()
}

func drains(t *testing.T, b *browser) {
	s := admintest.Busy()
	p, _ := watch(t, b, s)
	const dialog = `document.querySelector("dialog")`
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.until(dialog + `.open && ` + dialog + `.contains(document.activeElement)`)
	p.says("will be disconnected")
	p.until(`document.querySelector("[name=time]").placeholder === "30s"`)
	p.until(`!document.querySelector("dialog .warn")`)
	p.says("all edges: edge-1, edge-2")
	p.says("To move connected clients back, press Rebalance.")
	p.do(chromedp.KeyEvent("\x1b"))
	p.until(`!` + dialog + `.open`)

	p.press("Drain 10.0.0.11:1883 of emqx")
	p.until(dialog + `.open`)
	value[bool](p, `document.querySelector("[name=time]").focus(), true`)
	p.do(chromedp.KeyEvent("soon"))
	p.press("Drain and move clients")
	p.says("is not a duration")
	value[bool](p, `document.querySelector("[name=time]").select(), true`)
	p.do(chromedp.KeyEvent("90"))
	p.picture("drain")
	p.press("Drain and move clients")
	p.until(`!` + dialog + `.open`)
	p.press("Enable 10.0.0.11:1883 of emqx")
	p.press("Enable")
	p.until(`!document.querySelector("dialog[open]")`) // which gives the focus back
	p.until(`document.activeElement.ariaLabel === "Drain 10.0.0.11:1883 of emqx"`)
	p.press("Drain 10.0.0.12:1883 of emqx")
	p.until(dialog + `.open`)
	p.click("[value=keep]")
	p.click("[value=local]")
	p.press("Drain")
	p.until(`!` + dialog + `.open`)
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.until(dialog + `.open`)
	p.press("Drain and move clients")
	p.until(`!` + dialog + `.open`)
	p.until(`document.querySelector("[aria-label='Enable 10.0.0.11:1883 of emqx']")`)
	p.press("Drain 10.0.0.13:1883 of emqx")
	p.says("No other endpoint of this upstream is in use")
	p.press("Cancel")
	p.press("Rebalance emqx")
	p.enter("[name=time]", "10m")
	p.until(`!` + dialog + `.open`)
	want := []string{
		"drain over 1m30s emqx 10.0.0.11:1883", "enable emqx 10.0.0.11:1883", "drain keep local emqx 10.0.0.12:1883", "drain emqx 10.0.0.11:1883", "rebalance over 10m0s emqx",
	}
	if got := s.Calls(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	p.clean()
}

func recognisesManualDrains(t *testing.T, b *browser) {
	s := admintest.Busy()
	s.Change("10.0.0.14:1883", func(e *admin.Endpoint) { e.Reason = "taken out for maintenance" })
	s.Change("10.0.0.11:1883", func(e *admin.Endpoint) { e.Drained, e.Reason = true, "draining: the node was drained by hand in EMQX" })
	s.Now.Drains.Drained = append(s.Now.Drains.Drained, admin.DrainedEndpoint{Upstream: "another", Endpoint: "10.0.0.12:1883"})
	p, _ := watch(t, b, s)
	offered := value[[]string](p, `[...document.querySelectorAll("td.action button")].map((b) => b.ariaLabel)`)
	for _, want := range []string{"Enable 10.0.0.14:1883 of emqx", "Drain 10.0.0.11:1883 of emqx", "Drain 10.0.0.12:1883 of emqx"} {
		if !slices.Contains(offered, want) {
			t.Errorf("the buttons are %q, want %q among them", offered, want)
		}
	}
	p.clean()
}

func reloads(t *testing.T, b *browser) {
	s := admintest.Busy()
	s.Refusal = fmt.Errorf("a.yaml:1:2: log: wrong\na.yaml:3:4: drain: wrong")
	p, _ := watch(t, b, s)
	p.press("Reload…")
	p.press("Reload")
	p.says("the configuration was not loaded; the previous configuration stays in force")
	p.says("a.yaml:3:4: drain: wrong")
	p.clean()
}

func explainsTimeoutOfChange(t *testing.T, b *browser) {
	p, _ := watch(t, b, admintest.Busy())
	// A timeout of 30 s now expires at once, and any other timeout never does.
	value[bool](p, `AbortSignal.timeout = (milliseconds) =>
		milliseconds === 30000 ? AbortSignal.abort(new DOMException("", "TimeoutError")) : new AbortController().signal, true`)
	p.press("Reload…")
	p.press("Reload")
	p.says("mqedge has not responded within 30 s. The change may still take effect")
	p.clean()
}

func takesToken(t *testing.T, b *browser) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := admintest.Busy()
	p := b.open(t, "http://"+s.Serve(t, admintest.Anywhere, file)+"/")
	p.says("read-only")
	const drainButtons = `document.querySelectorAll("td.action button").length`
	if value[int](p, drainButtons) != 0 {
		t.Error("there are buttons without a token")
	}
	p.press("Enter token…")
	p.enter("#token-text", "wrong")
	p.says("This is not the token")
	p.enter("#token-text", "s3cret")
	p.until(`!document.querySelector("dialog").open`)
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.press("Drain and move clients")
	p.until(`!document.querySelector("dialog").open`)
	if got := s.Calls(); !slices.Equal(got, []string{"drain emqx 10.0.0.11:1883"}) {
		t.Errorf("got %q", got)
	}
	if kept := value[string](p, `sessionStorage.getItem("mqedge-token") + "," + localStorage.length + "," + document.cookie`); kept != "s3cret,0," {
		t.Errorf("kept: %q", kept)
	}

	if err := os.WriteFile(file, []byte("another\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.until(drainButtons + ` === 0`)
	p.says("read-only")
	p.clean()
}

// visibleSections lists which of the sections that depend on the caller are shown.
const visibleSections = `["clients", "refused", "events", "restricted"]
	.filter((id) => document.getElementById(id).checkVisibility()).join()`

func showsOnlyTheStatus(t *testing.T, b *browser) {
	s := admintest.Busy()
	s.IsOwner = admintest.AnotherUser
	p, _ := watch(t, b, s)
	for _, text := range []string{"10.0.0.11:1883", "48,210", "status only", "use sudo there, or set admin.token_file"} {
		p.says(text)
	}
	p.until(visibleSections + ` === "restricted" && document.querySelectorAll("#plots svg[role=img]").length === 8`)
	const buttons = `document.querySelectorAll("header button, button.changes, td.action button")`
	if n := value[int](p, `[...`+buttons+`].filter((b) => b.checkVisibility()).length`); n != 0 {
		t.Errorf("visible buttons = %d, want 0", n)
	}
	p.clean()
}

func showsClientsWithTheToken(t *testing.T, b *browser) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := admintest.Busy()
	s.IsOwner = admintest.AnotherUser
	p := b.open(t, "http://"+s.Serve(t, admintest.Anywhere, file)+"/")
	p.says("status only: the rest needs the token")
	p.until(visibleSections + ` === "restricted" && !document.querySelector("dialog").open`)
	p.press("Enter token…")
	p.enter("#token-text", "s3cret")
	p.until(visibleSections + ` === "clients,refused,events"`)
	p.says("10.9.9.9 is not in proxy_protocol.trust")
	p.press("Forget token")
	p.until(visibleSections + ` === "restricted"`)
}

func standsAlone(t *testing.T, b *browser) {
	s := admintest.Busy()
	s.Now.Drains, s.Now.Upstreams[0].Rebalances, s.Now.Listeners[0].MaxConnections = admin.Drains{}, true, 50_000
	p, _ := watch(t, b, s)
	p.until(`document.querySelector("#limits tbody tr:last-child").textContent.endsWith("48,21050,00096%")`)
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.says("This affects this edge only.")
	p.says("Clients return to it automatically.")
	p.clean()
}
