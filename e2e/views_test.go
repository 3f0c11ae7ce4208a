package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/must"
)

// situation describes one endpoint in a particular condition, and what every view must show for that endpoint. The views are the API, the
// problems, the metrics, `mqedge status`, `mqedge top` and the dashboard. Each endpoint is the only endpoint of its node, and the node's
// name hints at the condition, such as "drained".
type situation struct {
	node, upstream string
	state          string
	says           string // A part of the explanation in status, top and the dashboard.
	up             bool   // The API's field "up", and the value of mqedge_upstream_endpoint_up.
	counted        string // The label "state" in mqedge_upstream_endpoints. It is empty for an endpoint outside the pool.
}

var situations = []situation{
	{"healthy", "checked", "up", "", true, "up"},
	{"dead", "checked", "down", "check failed", false, "down"},
	{"drained", "checked", "draining", "responds; drained by hand", true, "draining"},
	{"stopped", "checked", "draining", "not responding", false, "draining"},
	{"idle", "unused", "unknown", "", true, "up"},
	{"unwatched", "unused", "draining", "not checked", true, "draining"},
	{"mistyped", "single", "down", "connection refused", false, "down"},
	{"ejected", "passive", "down", "connection refused", false, "down"},
	{"serving", "passive", "up", "", true, "up"},
	{"hook", "hooks", "down", "connection refused", false, "down"},
	{"well", "announced", "up", "", true, "up"},
	{"unhealthy", "announced", "withheld", "Docker reports its container as unhealthy", true, "draining"},
	{"paused", "announced", "withheld", "Docker reports its container as paused", true, "draining"},
	{"reported", "announced", "down", "its agent reports that it is down", false, ""},
	{"serviced", "announced", "draining", "not responding", false, ""},
	{"leaving", "announced", "absent", "its agent reports that it is draining", false, ""},
}

// One process has all situations at once, so that the test has to request each view only a few times.
func TestLongAllViewsShowTheSameStateOfEachEndpoint(t *testing.T) {
	t.Parallel()
	e, addresses := startSituations(t, mqedge)
	t.Run("API", func(t *testing.T) { eventually(t, e.in(t).compareAPI) })
	t.Run("problems", func(t *testing.T) { eventually(t, e.in(t).compareProblems) })
	t.Run("events", func(t *testing.T) {
		eventually(t, func() string {
			if out, _, _ := run(t, "events", "--admin", e.admin); !strings.Contains(out, "hook: cannot connect to a hook server") {
				return out
			}
			return ""
		})
	})
	t.Run("metrics", func(t *testing.T) {
		eventually(t, func() string { return compareMetrics(e.in(t).metrics(), addresses) })
	})
	for _, command := range [][]string{{"status"}, {"top", "--interval", "100ms"}} {
		t.Run(command[0], func(t *testing.T) {
			eventually(t, func() string {
				out, _, _ := run(t, append(command, "--admin", e.admin)...)
				return compareOutput(out, addresses)
			})
		})
	}
	t.Run("dashboard", func(t *testing.T) {
		const rows = `[...document.querySelectorAll("#pools tbody tr")]
			.map((r) => [r.cells[0], ...r.cells[1].children].map((c) => c.textContent).join(" ").replace(/[●○◐▲✕]/, "")).join("\n")`
		page := startPage(t, rows)
		eventually(t, func() string {
			text, err := page(e.admin)
			if err != nil {
				return err.Error()
			}
			return compareRows(strings.Split(text, "\n"), addresses)
		})
	})
}

// startSituations starts an edge from the given mqedge binary, and brings each endpoint into its situation. It returns the edge, and the
// address of each node by name.
func startSituations(t *testing.T, program string) (*edge, map[string]string) {
	addresses, fakes := make(map[string]string), make(map[string]*fake)
	for _, node := range []string{"healthy", "drained", "stopped", "idle", "unwatched", "serving", "well", "unhealthy", "paused"} {
		fakes[node] = startFake(t, acknowledge)
		addresses[node] = fakes[node].address()
	}
	lists := make(map[string]string)
	for _, s := range situations {
		if addresses[s.node] == "" {
			addresses[s.node] = deadAddress(t)
		}
		lists[s.upstream] += fmt.Sprintf("{node: %s, address: %q},", s.node, addresses[s.node])
	}
	c := newCluster(t)
	e := c.prepare(fmt.Sprintf(`
listeners:
  checked: {bind: 127.0.0.1:0, upstream: checked}
  unused: {bind: 127.0.0.1:0, upstream: unused}
  single: {bind: 127.0.0.1:0, upstream: single}
  passive: {bind: 127.0.0.1:0, upstream: passive}
  hooks: {bind: 127.0.0.1:0, upstream: hooks, protocol: grpc}
  announced: {bind: 127.0.0.1:0, upstream: announced}
upstreams:
  checked: {endpoints: [%s], health: {active: {type: tcp, interval: 500ms, timeout: 1h, fall: 1}}}
  unused: {endpoints: [%s]}
  single: {endpoints: [%s]}
  passive: {endpoints: [%s], balance: first, health: {passive: {max_fails: 1}}}
  hooks: {endpoints: [%s], exhook: {}}
  announced: {gossip: emqx}
`, lists["checked"], lists["unused"], lists["single"], lists["passive"], lists["hooks"]) + c.section("")).withProgram(program)
	e.launchWithoutEndpoints()
	announceAsAgent(t, c, e, addresses)
	e.awaitEndpoints("announced", addresses["well"], addresses["unhealthy"], addresses["paused"])
	for _, node := range []string{"drained", "stopped", "unwatched", "serviced"} {
		e.command("drain", node)
	}
	fakes["stopped"].stop()
	for _, listener := range []string{"passive", "announced"} {
		mustConnect(t, e.addr(listener), nil, listener)
	}
	if _, err := connect(e.addr("single"), nil, "unlucky"); err == nil {
		t.Fatal("the mistyped endpoint has accepted a client")
	}
	return e, addresses
}

// announceAsAgent joins the edge's gossip cluster, and sends the announcements of an agent that watches Docker containers. The
// announcements are made up, so the test needs no Docker.
func announceAsAgent(t *testing.T, c *cluster, e *edge, addresses map[string]string) {
	agent, err := gossip.New(gossip.Options{
		Name: "agent", Bind: c.net + "2:7946", Join: []string{c.net + "1:7946"}, KeyFile: e.path("keys"), Label: "mqedge",
	})
	must.Succeed(t, err)
	var all []gossip.Announcement
	for node, health := range map[string]gossip.Health{
		"well": gossip.Up, "unhealthy": gossip.Up, "paused": gossip.Down,
		"reported": gossip.Down, "serviced": gossip.Down, "leaving": gossip.Draining,
	} {
		facts := map[string]string{"node": node}
		switch node {
		case "unhealthy":
			facts["container_state"] = node
		case "paused": // An agent of 021041bf announces an impaired container as down, and adds the result of its own check.
			facts["container_state"], facts["check"] = node, "up"
		}
		all = append(all, gossip.Announcement{Service: "emqx", Addr: addresses[node], Health: health, Facts: facts})
	}
	must.Succeed(t, agent.Announce(all))
	ctx, stop := context.WithCancel(context.Background())
	must.Succeed(t, agent.Listen(ctx))
	var running sync.WaitGroup
	running.Go(func() { agent.Run(ctx) })
	t.Cleanup(func() {
		stop()
		running.Wait()
	})
}

// compareAPI checks the endpoints in the API against the situations. Like the other compare functions, it returns a description of the
// first difference, or "" if there is none.
func (e *edge) compareAPI() string {
	type endpoint struct {
		Node, State string
		Up          bool
	}
	var upstreams []struct{ Endpoints []endpoint }
	must.Succeed(e.t, json.Unmarshal([]byte(e.call("GET", "/api/v1/upstreams")), &upstreams))
	var all []endpoint
	for _, u := range upstreams {
		all = append(all, u.Endpoints...)
	}
	for _, s := range situations {
		if want := (endpoint{s.node, s.state, s.up}); !slices.Contains(all, want) {
			return fmt.Sprintf("%+v lacks %+v", all, want)
		}
	}
	return ""
}

// compareProblems expects one problem for each endpoint that is down, and one problem for each upstream whose only endpoint is down.
func (e *edge) compareProblems() string {
	got, want := []string{}, []string{"upstream hooks", "upstream single"}
	for _, p := range e.problems() {
		if strings.Count(p.Message, "connection refused") > 1 {
			return "a problem repeats its cause: " + p.Message
		}
		switch node, _, _ := strings.Cut(p.Message, " "); p.Kind {
		case "endpoint_down":
			got = append(got, node)
		case "no_endpoint":
			got = append(got, p.Subject)
		}
	}
	for _, s := range situations {
		if s.state == "down" {
			want = append(want, s.node)
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		return fmt.Sprintf("the problems are about %q, want %q", got, want)
	}
	return ""
}

func compareMetrics(got map[string]float64, addresses map[string]string) string {
	want := make(map[string]float64)
	for _, s := range situations {
		address := addresses[s.node]
		want[fmt.Sprintf(`mqedge_upstream_endpoint_state{endpoint=%q,state=%q,upstream=%q}`, address, s.state, s.upstream)] = 1
		want[fmt.Sprintf(`mqedge_upstream_endpoint_info{endpoint=%q,name="",node=%q,upstream=%q}`, address, s.node, s.upstream)] = 1
		if s.counted != "" {
			want[fmt.Sprintf(`mqedge_upstream_endpoints{state=%q,upstream=%q}`, s.counted, s.upstream)]++
			want[fmt.Sprintf(`mqedge_upstream_endpoint_up{endpoint=%q,upstream=%q}`, address, s.upstream)] = map[bool]float64{true: 1}[s.up]
		}
	}
	for series, value := range want {
		if n, exists := got[series]; !exists || n != value {
			return fmt.Sprintf("%s is %v (exists: %v), want %v", series, n, exists, value)
		}
	}
	return ""
}

// compareOutput applies compareRows to the output of `mqedge status` or `mqedge top`.
func compareOutput(out string, addresses map[string]string) string {
	// A row's note is on an indented line below the row, so join the two lines first.
	return compareRows(strings.Split(strings.ReplaceAll(out, "\n    ", " "), "\n"), addresses)
}

// compareRows expects a row for each situation. The row must begin with the node, the address and the state, and contain the explanation.
func compareRows(rows []string, addresses map[string]string) string {
	for i := range rows {
		rows[i] = strings.Join(strings.Fields(rows[i]), " ")
	}
	for _, s := range situations {
		want := regexp.MustCompile(fmt.Sprintf(`^%s %s %s\b.*%s`, s.node, regexp.QuoteMeta(addresses[s.node]), s.state, s.says))
		if !slices.ContainsFunc(rows, want.MatchString) {
			return fmt.Sprintf("no row matches %s:\n%s", want, strings.Join(rows, "\n"))
		}
	}
	return ""
}

func TestAnEndpointThatStartsLateIsUpWithoutAnotherClient(t *testing.T) {
	t.Parallel()
	address := deadAddress(t)
	e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {endpoints: [{address: %q}]}
`, address))
	e.launchWithoutEndpoints()
	awaitState := func(state string) {
		eventually(t, func() string {
			if got := e.call("GET", "/api/v1/upstreams"); !regexp.MustCompile(`"state": ?"` + state + `"`).MatchString(got) {
				return got
			}
			return ""
		})
	}
	if _, err := connect(e.addr("mqtt"), nil, "early"); err == nil {
		t.Fatal("the closed port has accepted a client")
	}
	awaitState("down")
	startFakeAt(t, address, acknowledge)
	awaitState("up")
}

func TestCompatAnotherVersionShowsTheStateOfEachEndpoint(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		e, addresses := startSituations(t, first)
		eventually(t, func() string {
			out, _, _ := runVersion(t, second, "status", "--admin", e.admin)
			return compareOutput(out, addresses)
		})
	})
}
