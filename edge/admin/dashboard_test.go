package admin_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// TestTheDashboard looks at the page in a real browser.
func TestTheDashboard(t *testing.T) {
	runInBrowser(t, map[string]func(*testing.T, *browser){
		"shows all there is and asks nobody else":        showsAll,
		"shows the edge's problems, and none of its own": showsProblems,
		"drains and enables after asking":                drains,
		"finds a device on all edges":                    findsOnAllEdges,
		"shows hostile text as text":                     showsText,
		"takes a token and forgets it":                   takesToken,
		"cannot be used by pages of others":              resistsOthers,
		"shows another user only the status":             showsOnlyTheStatus,
	})
}

func TestLongTheDashboardInDetail(t *testing.T) {
	runInBrowser(t, map[string]func(*testing.T, *browser){
		"shows an endpoint that goes down, and why":                  showsChanges,
		"has problems and nodes on the first screen":                 beginsWithProblemsAndNodes,
		"plots ten minutes or a day over a time axis":                showsHistory,
		"shows the peak and the time out of service of nodes":        showsTotalsOfNodes,
		"takes the urgency of certificates from the edge":            showsUrgencyOfCertificates,
		"shows moves, and endpoints that are absent or gone":         maintained,
		"groups ports and problems by node":                          groupsByNode,
		"drains a node from its row":                                 drainsNodeFromItsRow,
		"warns by the target of a drain":                             warnsByTarget,
		"says how many clients a drain will disconnect":              forecastsDrains,
		"drains and enables a whole node":                            drainsNode,
		"recognises a manual drain whatever its reason says":         recognisesManualDrains,
		"says what is wrong with a file that cannot be loaded":       reloads,
		"waits 30 s for a change, which may still take effect":       explainsTimeoutOfChange,
		"finds, disconnects and keeps out a client":                  handlesClients,
		"says why clients were refused":                              explainsRefusals,
		"shows routes with their connected clients":                  showsRoutes,
		"shows client ids that reconnect often":                      showsReconnects,
		"shows the history of a device":                              showsDeviceHistory,
		"shows limits, and knows when it is the only edge":           standsAlone,
		"asks for the token if reading is protected":                 asksForTokenToRead,
		"shows clients to another user who enters the token":         showsClientsWithTheToken,
		"offers no changes with the read token":                      takesReadToken,
		"says when mqedge is away, and recovers":                     recovers,
		"claims nothing before the first status":                     claimsNothingBeforeTheFirstStatus,
		"says how an upgrade goes":                                   followsAnUpgrade,
		"stays usable with 500 endpoints":                            filters,
		"says which EMQX nodes run without hooks":                    saysWhoHasNoHooks,
		"shows the queues of hooks":                                  showsHookQueues,
		"says what there is not":                                     saysNothingIsThere,
		"fits on a telephone":                                        fits,
		"can be read in light and in dark":                           canBeRead,
		"has a name for everything that can be used, and a landmark": hasNames,
	})
}

func runInBrowser(t *testing.T, tests map[string]func(*testing.T, *browser)) {
	b := startBrowser(t)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { test(t, b) })
	}
}

// watch serves a scene and opens the page.
func watch(t *testing.T, b *browser, s *admintest.Scene, before ...chromedp.Action[chromedp.Void]) (p *tab, addr string) {
	t.Helper()
	addr = s.Serve(t, admintest.Loopback, "")
	p = b.open(t, "http://"+addr+"/", before...)
	p.until(`document.querySelector("#updated").textContent`)
	return p, addr
}

func showsAll(t *testing.T, b *browser) {
	p, addr := watch(t, b, admintest.Busy(), screen(1440, 900, false))
	for _, text := range []string{
		"ready", "1.2.3", "mqtts", "0.0.0.0:8884, [::]:8884", "48,210", "mqtt + TLS", "tls_failed 120",
		"node1", "down since", "812 MiB", "100,000", "p99", "Hook latency", "Hooks in sync", "v3 as v2", "Expires in", "Since",
		"10.0.0.11:1883", "17,002", "drained by hand", "3 failures in 10s", "610 ms", "6 endpoints: 3 up, 1 draining, 2 down",
		"client.authenticate", "emqx@10.0.0.12", "message.dropped", "9 days", "node-15", "unreachable",
		"10.9.9.9 is not in proxy_protocol.trust", "×3",
	} {
		p.says(text)
	}
	p.until(`document.querySelectorAll("#plots svg[role=img]").length === 8`)
	p.until(`document.querySelector("#plots svg").getAttribute("aria-label").startsWith("Client connections, last ten minutes. open: now 50,055,")`)
	p.until(`[...document.querySelectorAll("#plots path.line")].every((l) => l.getAttribute("d").length > 1000)`)

	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.asked) < 10 {
		t.Errorf("only %q were asked for", p.asked)
	}
	for _, address := range p.asked {
		if u, err := url.Parse(address); err != nil || u.Host != addr {
			t.Errorf("the page asked for %s", address)
		}
	}
	for _, trouble := range p.troubles {
		t.Error(trouble)
	}
}

func showsChanges(t *testing.T, b *browser) {
	s := admintest.Busy()
	p, _ := watch(t, b, s)
	p.says("10.0.0.11:1883")
	s.Change("10.0.0.11:1883", func(e *admin.Endpoint) { e.Up, e.Reason = false, "check failed: it went away" })
	s.Locked(func() { s.Now.Listeners[1].Declined = map[string]uint64{"Not authorized": 3} })
	p.says("CONNACK from the endpoints: Not authorized 3")
	s.Happened("warn", "endpoint is down", "upstream", "emqx", "endpoint", "10.0.0.11:1883", "reason", "check failed: it went away")
	const row = `[...document.querySelectorAll("tbody tr")].find((r) => r.children[0].textContent === "node1 10.0.0.11:1883")`
	p.until(row + `.children[1].textContent === "✕downcheck failed: it went away"`)
	p.until(`document.querySelector("#live").textContent === "warning: endpoint is down emqx 10.0.0.11:1883"`)
	p.until(`document.querySelector("#event-list li").textContent.includes("it went away")`)
	s.Locked(func() { s.Now.Upstreams[0].Endpoints[0].ConnectsTotal += 50 }) // in the two seconds to the next answer
	s.Change("10.0.0.11:1883", func(e *admin.Endpoint) { e.Up, e.Reason = true, "" })
	p.until(row + `.children[1].textContent === "●up"`)
	p.clean()
}

func showsUrgencyOfCertificates(t *testing.T, b *browser) {
	s := admintest.Busy()
	late, early := &s.Now.Certificates[0], &s.Now.Certificates[1]
	late.ChainNotAfter, late.Urgency, early.Urgency = time.Now().Add(-49*time.Hour), certs.Urgent, certs.Fine
	p, _ := watch(t, b, s)
	p.says("its chain is valid until")
	p.until(`[...document.querySelectorAll("#certificates span.state")].map((s) => s.className + " " + s.lastChild.data).join().match(/^state bad expired 2 d \d h ago,state plain 9 days$/)`)
	p.clean()
}

func showsText(t *testing.T, b *browser) {
	const evil = `<img src=x onerror="document.title='owned'"><script>document.title='owned'</script>`
	s := admintest.Busy()
	for _, u := range s.Now.Upstreams {
		for i := range u.Endpoints {
			u.Endpoints[i].Up, u.Endpoints[i].Reason = false, evil+u.Endpoints[i].Address
		}
		if u.ExHook != nil {
			u.ExHook.Nodes[0].Node, u.ExHook.Nodes[0].Version, u.ExHook.Hooks[0].Name = evil, evil, evil
			u.ExHook.Drift = []exhook.DriftStatus{{Node: evil, Unknown: []string{evil}}}
		}
	}
	s.Now.Upstreams[0].Endpoints[0].Address = evil
	s.Now.Upstreams[0].Endpoints[0].Source = evil
	s.Now.Listeners[0].LastRefusal, s.Now.Listeners[0].Name = evil, evil
	s.Now.Members[1].Host = evil
	s.Now.Certificates[0].Names, s.Now.Certificates[0].Error, s.Now.Certificates[0].CertFile = []string{evil}, evil, evil
	s.NotServed[0].Error, s.NotServed[0].Remedy, s.NotServed[0].ServerName, s.Blocks[0].ClientID = evil, evil, evil, evil
	s.NotReady = evil
	s.Now.Attention = []admin.Problem{{Kind: evil, Severity: evil, Subject: evil, Message: evil, Remedy: evil}}
	s.Happened("error", evil, evil, evil, "upstream", evil)
	p, _ := watch(t, b, s)
	p.says("not ready: " + evil)
	p.happensLater(s, evil)
	if n := value[int](p, `document.querySelectorAll("main img, main script, main [onerror]").length`); n != 0 {
		t.Errorf("%d elements were made of text", n)
	}
	p.press("Drain " + evil + " of emqx")
	p.until(`document.querySelector("#dialog-title").textContent.includes("<img")`)
	if title := value[string](p, "document.title"); strings.Contains(title, "owned") {
		t.Error("a script ran")
	}
	// What keeps this so if the page ever forgets: markup cannot be made of text at all.
	if got := value[string](p, `(() => { try { document.body.innerHTML = "x"; return "made"; } catch (e) { return e.name; } })()`); got != "TypeError" {
		t.Errorf("innerHTML: %s", got)
	}
	p.clean()
}

// happensLater waits until an event that comes while the page is watched has been announced.
func (p *tab) happensLater(s *admintest.Scene, text string) {
	p.t.Helper()
	s.Happened("warn", text, "endpoint", text)
	p.until(`document.querySelector("#live").textContent.includes("<script>")`)
}

func resistsOthers(t *testing.T, b *browser) {
	s := admintest.Busy()
	addr := s.Serve(t, admintest.Loopback, "")
	_, port, _ := net.SplitHostPort(addr)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<title>other</title><iframe src="http://%s/"></iframe>`, addr)
	}))
	defer other.Close()
	const drain = "/api/v1/upstreams/emqx/endpoints/10.0.0.11:1883/drain"
	post := func(p *tab, address, mode string) string {
		p.t.Helper()
		value[bool](p, fmt.Sprintf(`fetch(%q, {method: "POST", mode: %q}).then((r) => window.got = "" + r.status, (e) => window.got = e.name), true`, address, mode))
		p.until("window.got")
		return value[string](p, "window.got")
	}

	p := b.open(t, other.URL)
	if got := post(p, "http://"+addr+drain, "no-cors"); got != "0" { // sent, and nobody may read the answer
		t.Errorf("a page of another origin: %s", got)
	}
	p.until(`(() => { try { return document.querySelector("iframe").contentDocument === null; } catch { return true; } })()`)

	rebound := b.open(t, "http://evil.example:"+port+"/")
	rebound.says("are refused on loopback")
	if got := value[string](rebound, `document.querySelector("main").innerText`); strings.Contains(got, "10.0.0.11") {
		t.Errorf("a name that was made to lead here is told: %s", got)
	}
	if got := post(rebound, drain, "same-origin"); got != "403" {
		t.Errorf("a name that was made to lead here: %s", got)
	}
	if got := s.Calls(); len(got) > 0 {
		t.Errorf("done: %q", got)
	}
}

func claimsNothingBeforeTheFirstStatus(t *testing.T, b *browser) {
	var responds atomic.Bool
	scene := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: admintest.Busy().Serve(t, admintest.Loopback, "")})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v1/status" && !responds.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		scene.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p := b.open(t, server.URL)
	p.until(`!document.querySelector("#away").hidden`)
	if text := value[string](p, "document.body.innerText"); strings.Contains(text, "No upstreams are configured") {
		t.Errorf("the page says:\n%s", text)
	}
	responds.Store(true)
	p.says("10.0.0.11:1883")
}

func recovers(t *testing.T, b *browser) {
	first, second := admintest.Busy(), admintest.Busy()
	second.List = journal.EventList{}
	second.Happened("info", "a new life")
	second.Now.Listeners[0].Name = "renamed"
	l := testport.Listen(t)
	addr := l.Addr().String()
	stop := first.Run(t, l, noon)
	p := b.open(t, "http://"+addr+"/")
	p.says("endpoint drained by hand")
	stop()
	p.says("mqedge has not responded for")
	p.until(`document.body.classList.contains("stale") && document.body.innerText.includes("10.0.0.11:1883")`)
	p.until(`document.querySelector("td.action button").disabled`)
	p.picture("away")
	stop = second.Run(t, testport.ListenAt(t, addr), noon.Add(time.Hour))
	defer stop()
	p.says("a new life")
	p.until(`!document.body.classList.contains("stale") && document.querySelector("#away").hidden && !document.body.innerText.includes("endpoint drained by hand")`)
	p.says("renamed")
	p.press("Drain 10.0.0.11:1883 of emqx")
	p.clean()
}

func filters(t *testing.T, b *browser) {
	s := admintest.Many(500)
	p, _ := watch(t, b, s, screen(1280, 800, false))
	p.says("500 endpoints: 450 up, 50 down")
	rows := func(n int) string {
		return fmt.Sprintf(`document.querySelectorAll("#pools tbody tr").length === %d`, n)
	}
	p.until(rows(500))
	p.until(`document.querySelector("#pools .scroll").getBoundingClientRect().height < 700`)
	type_ := func(text string) {
		value[bool](p, `document.querySelector("#filter").select(), true`)
		p.do(chromedp.KeyEvent(text))
	}
	type_("10.1.2.17:")
	p.until(rows(1))
	type_("nothing like it")
	p.says("No endpoint matches the filter.")
	type_("refused")
	p.until(rows(50))
	type_("\b")
	value[bool](p, `document.querySelector("#only").click(), true`)
	p.until(rows(50))
	value[bool](p, `document.querySelector("#only").click(), true`)
	p.until(rows(500))
	const sort = `[...document.querySelectorAll("#pools .sort")].find((b) => b.textContent === "Active").click(), true`
	value[bool](p, sort)
	p.until(`document.querySelector("#pools tbody th").textContent === "10.1.2.99:1883" && document.querySelector("#pools th[aria-sort]").getAttribute("aria-sort") === "descending"`)
	value[bool](p, sort)
	p.until(`document.querySelector("#pools tbody th").textContent === "10.1.0.0:1883"`)
	p.picture("many")
	p.clean()
}

func saysWhoHasNoHooks(t *testing.T, b *browser) {
	s := admintest.Busy()
	hooks := s.Now.Upstreams[1].ExHook
	hooks.Drift = []exhook.DriftStatus{}
	hooks.Nodes[0].Hooks, hooks.Nodes[0].Reason = "missing", "no provider answered"
	hooks.Nodes[1].Hooks, hooks.Nodes[1].Reason = "partial", "the node loaded its hooks before these hook servers had registered theirs: 10.0.0.22:9000"
	p, _ := watch(t, b, s)
	p.says("It may accept every client: no provider answered")
	p.says("some hooks missing")
	s.Locked(func() {
		for i := range hooks.Nodes {
			hooks.Nodes[i].Hooks, hooks.Nodes[i].Reason = "loaded", ""
		}
	})
	p.until(`!document.querySelector("#pools").textContent.includes("some hooks missing")`)
	p.clean()
}

func showsHookQueues(t *testing.T, b *browser) {
	s := admintest.Busy()
	u := s.Now.Upstreams[1]
	u.Endpoints[0].Provider.Limit = 12
	u.ExHook.Queues = []exhook.QueueStatus{{Name: "early_ack", Waiting: 7654, OldestSeconds: 4.2, Failing: true}}
	p, _ := watch(t, b, s)
	for _, text := range []string{"early_ack", "7,654", "4.2 s", "deliveries are failing", "limited to 12 calls in flight"} {
		p.says(text)
	}
	s.Locked(func() { u.ExHook.Queues = []exhook.QueueStatus{{Name: "early_ack"}} })
	p.says("No call is waiting")
	p.clean()
}

func saysNothingIsThere(t *testing.T, b *browser) {
	s := &admintest.Scene{}
	s.Now.Members = admintest.Busy().Now.Members[:2]
	s.Samples = journal.History{Seconds: 2, Last: 9, Time: time.Now()}
	p, _ := watch(t, b, s)
	for _, text := range []string{"An agent only announces", "No upstreams are configured", "Nothing has happened yet", "No certificates are in use", "Nothing needs attention", "node-11"} {
		p.says(text)
	}
	p.until(`document.querySelector("#plots-section").hidden`)
	s.Locked(func() {
		s.Now.Upstreams = []admin.Upstream{{Name: "learns", Protocol: "mqtt", Endpoints: []admin.Endpoint{}}}
	})
	p.says("No endpoints have been discovered")
	s.Locked(func() {
		s.Now.Upstreams = []admin.Upstream{{Name: "hooks", Protocol: "grpc", ExHook: &exhook.Status{
			Nodes: []exhook.NodeStatus{}, Hooks: []exhook.HookStatus{}, Drift: []exhook.DriftStatus{},
		}, Endpoints: []admin.Endpoint{{Address: "10.0.0.21:9000", Provider: &exhook.ProviderStatus{}}}}}
	})
	p.says("No EMQX node has called yet")
	p.says("No hook has been called")
	p.clean()
}

func fits(t *testing.T, b *browser) {
	for name, s := range map[string]*admintest.Scene{"phone": withRoutesAndReconnects(), "phone-many": admintest.Many(60)} {
		p, _ := watch(t, b, s, screen(360, 740, true))
		p.until(`document.querySelectorAll("#pools tbody tr").length > 5`)
		const wide = `[...document.querySelectorAll("body *")].filter((e) => e.getBoundingClientRect().right > 361 && !e.closest(".scroll") && !e.closest(".unseen") && !e.closest(".skip")).map((e) => e.outerHTML.slice(0, 80)).join("\n")`
		if got := value[int](p, "document.documentElement.scrollWidth"); got > 360 {
			t.Errorf("%s: the page is %d wide:\n%s", name, got, value[string](p, wide))
		}
		if got := value[string](p, wide); got != "" {
			t.Errorf("%s: beyond the edge: %s", name, got)
		}
		p.says(map[string]string{"phone": "scroll for more columns", "phone-many": "scroll for more rows"}[name])
		p.picture(name)
		p.press(value[string](p, `document.querySelector("td.action button").ariaLabel`))
		p.until(`document.querySelector("dialog[open]").getBoundingClientRect().right <= 360`)
		p.clean()
	}
}
