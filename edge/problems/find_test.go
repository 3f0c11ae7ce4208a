package problems

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/internal/problem"
)

func healthy() (f Facts) {
	endpoint := func(addr string) admin.Endpoint {
		return admin.Endpoint{Address: addr, Up: true, Connections: 500, AnswerSeconds: 0.002}
	}
	f.Ready = true
	f.HooksInUse = map[string]bool{"emqx": true}
	f.Listeners = []admin.Listener{{Name: "mqtt", Active: 1000}}
	f.Upstreams = []admin.Upstream{{
		Name: "emqx", Protocol: "mqtt", Endpoints: []admin.Endpoint{endpoint("a:1"), endpoint("b:1")},
		ExHook: &exhook.Status{Hooks: []exhook.HookStatus{{Name: "client.authenticate"}}},
	}}
	return f
}

// The faults that stand-ins can produce are tested with the whole program, in e2e/problems_test.go. This table has the others, and what
// must not be a problem.
func TestEachStateHasItsKindOrNone(t *testing.T) {
	type parts struct {
		*Facts
		listener *admin.Listener
		a, b     *admin.Endpoint
		hooks    *exhook.Status
	}
	slow := func(e *admin.Endpoint, seconds float64) { e.AnswerSeconds, e.ConnectsTotal = seconds, 10 }
	stoppedFor := func(d time.Duration, inUse bool) []gossip.Member {
		return []gossip.Member{{Left: true, Stopped: true, EndpointsInUse: inUse, Since: time.Now().Add(-d)}}
	}
	automatic := func(notAfter time.Time) []admin.Certificate {
		return []admin.Certificate{{NotAfter: notAfter, Error: "refused", ACME: &acme.Status{Error: "refused"}}}
	}
	for name, c := range map[string]struct {
		change func(p parts)
		want   string
		ends   bool // It ends by itself within a minute.
	}{
		"a drained endpoint that was stopped": {func(p parts) { p.a.Drained, p.a.Up = true, false }, "", false},
		"all endpoints drained":               {func(p parts) { p.a.Drained, p.b.Drained = true, true }, "no_endpoint", false},
		"all endpoints full":                  {func(p parts) { p.a.MaxConnections, p.b.Drained = 500, true }, "no_endpoint near_limit", false},
		"a withheld automatic certificate":    {func(p parts) { p.Certificates = automatic(time.Now()); p.Certificates[0].ACME.Error = "" }, "file_unusable", false},
		"a removed endpoint":                  {func(p parts) { p.a.Absent, p.a.Up = "removed", false }, "", false},
		"an unready pod":                      {func(p parts) { p.a.Absent, p.a.Failing = "pod is not serving", true }, "endpoint_down", false},
		"endpoints that nothing has reached":  {func(p parts) { p.a.Contact.NeverReached, p.b.Contact.NeverReached = true, true }, "", false},
		"an upstream that nothing uses":       {func(p parts) { p.Upstreams[0].Protocol, p.a.Up = "", false }, "", false},
		"a node that is busy for a moment":    {func(p parts) { p.a.BusyFor = 20 * time.Second }, "", false},
		"a node that stays busy":              {func(p parts) { p.a.BusyFor = time.Minute }, "endpoint_busy", false},
		"a distant node":                      {func(p parts) { slow(p.a, 0.2) }, "", false},
		"a much slower node":                  {func(p parts) { slow(p.a, 0.3) }, "endpoint_slow", true},
		"an avoided node whose logins hang":   {func(p parts) { p.a.AnswerSeconds, p.a.LoginsHang, p.b.ConnectsTotal = 9, true, 10 }, "endpoint_slow", true},
		"equally distant nodes":               {func(p parts) { slow(p.a, 0.3); slow(p.b, 0.3) }, "", false},
		"all nodes slow":                      {func(p parts) { slow(p.a, 2); slow(p.b, 2) }, "endpoint_slow endpoint_slow", true},
		"a few reconnecting devices":          {func(p parts) { p.Reconnecting = 9 }, "", false},
		"many reconnecting devices":           {func(p parts) { p.Reconnecting = 10 }, "clients_reconnecting", false},
		"clients give up their requests":      {func(p parts) { p.listener.RefusedRequests = map[string]uint64{"client_gone": 10} }, "requests_failing", true},
		"accept fails":                        {func(p parts) { p.listener.AcceptErrors = 1 }, "at_limit", true},
		"memory is low":                       {func(p parts) { p.Limits.Memory, p.Limits.MemoryLimit = 80, 100 }, "near_limit", false},
		"memory is short":                     {func(p parts) { p.Ready, p.Shortage = false, "memory is short" }, "at_limit", false},
		"not ready for another reason":        {func(p parts) { p.Ready = false }, "not_ready", false},
		"stopping":                            {func(p parts) { p.Ready, p.Stopping = false, true }, "stopping", false},
		"one stall":                           {func(p parts) { p.Stalls = 1 }, "", false},
		"stalls":                              {func(p parts) { p.Stalls = 3 }, "relay_stalled", true},
		"a recovered panic":                   {func(p parts) { p.Panics = panics.History{Count: 1, Latest: time.Now()} }, "internal_error", false},
		"a panic an hour ago":                 {func(p parts) { p.Panics = panics.History{Count: 1, Latest: time.Now().Add(-time.Hour)} }, "", false},
		"lost log lines":                      {func(p parts) { p.LostLogLines = 1 }, "log_failing", true},
		"a failed upgrade":                    {func(p parts) { p.Upgrade = &upgrade.Report{State: upgrade.Failed, At: time.Now()} }, "upgrade_failed", false},
		"a member that has left":              {func(p parts) { p.Members = []gossip.Member{{Left: true}} }, "", false},
		"an agent in a restart":               {func(p parts) { p.Members = stoppedFor(time.Minute, true) }, "", false},
		"an agent that stays stopped":         {func(p parts) { p.Members = stoppedFor(time.Hour, true) }, "member_unreachable", false},
		"the agent of a retired host":         {func(p parts) { p.Members = stoppedFor(time.Hour, false) }, "", false},
		"a dead member":                       {func(p parts) { p.Members = []gossip.Member{{}} }, "member_unreachable", false},
		"a member behind NAT":                 {func(p parts) { p.Members = []gossip.Member{{Alive: true, NeverResponded: true}} }, "member_unreachable", false},
		"a member on a foreign loopback":      {func(p parts) { p.Members = []gossip.Member{{Alive: true, Foreign: true}} }, "member_unreachable", false},
		"that member at its new address":      {func(p parts) { p.Members = []gossip.Member{{Left: true, NeverResponded: true}} }, "", false},
		"Docker does not respond":             {func(p parts) { p.Announced.Docker = &announce.EngineStatus{Error: "refused"} }, "discovery_failing", false},
		"Kubernetes does not respond":         {func(p parts) { p.Upstreams[0].DiscoveryError = "refused" }, "discovery_failing", false},
		"no automatic certificate":            {func(p parts) { p.Certificates = automatic(time.Time{}) }, "certificate_urgent", false},
		"a failed renewal":                    {func(p parts) { p.Certificates = automatic(time.Now()) }, "certificate_not_renewed", false},
		"a node without hooks":                {func(p parts) { p.hooks.Nodes = []exhook.NodeStatus{{Hooks: exhook.HooksMissing}} }, "hooks_missing", false},
		"a hook that is not called":           {func(p parts) { p.hooks.Drift = []exhook.DriftStatus{{Unknown: []string{"a"}}} }, "hooks_differ", false},
		"a listed hook without a server":      {func(p parts) { p.hooks.Unserved = []hook.Hook{hook.ClientAuthorize} }, "hooks_unserved", false},
		"a misspelled hook": {func(p parts) {
			p.a.Provider = &exhook.ProviderStatus{Connected: true, Loaded: true, UnknownHooks: []string{"a"}}
		}, "hooks_unknown", false},
		"no stream and no connection": {func(p parts) {
			p.a.Provider = &exhook.ProviderStatus{Connected: true, Loaded: true, AdditionalConnectError: "refused"}
		}, "endpoint_busy", false},
		"an unmatched node":  {func(p parts) { p.Upstreams[0].UnmatchedNodes = []hookgate.Unmatched{{}} }, "hooks_missing node_unmatched", false},
		"one failed call":    {func(p parts) { p.hooks.Hooks[0].Calls, p.hooks.Hooks[0].Errors = 100, 1 }, "", false},
		"some failed calls":  {func(p parts) { p.hooks.Hooks[0].Calls, p.hooks.Hooks[0].Fallbacks = 100, 5 }, "hook_calls_lost", true},
		"lost notifications": {func(p parts) { p.hooks.Hooks[0].Calls, p.hooks.Hooks[0].EarlyDropped = 100, 5 }, "hook_calls_lost", true},
		"most calls fail":    {func(p parts) { p.hooks.Hooks[0].Calls, p.hooks.Hooks[0].Fallbacks = 100, 51 }, "hook_calls_failing", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess()
			if got := p.after(time.Minute); got != "" {
				t.Fatalf("a healthy edge has %s", got)
			}
			u := &p.facts.Upstreams[0]
			c.change(parts{&p.facts, &p.facts.Listeners[0], &u.Endpoints[0], &u.Endpoints[1], u.ExHook})
			if got := p.after(5 * time.Second); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
			if got := p.after(time.Minute); c.want != "" && (got == "") != c.ends {
				t.Errorf("%s: a minute later: %q", name, got)
			}
		})
	}
}

func TestHooksThatNoNodeHasReachedAreAProblemOnceDevicesAreServed(t *testing.T) {
	noClients := func(u *admin.Upstream) { u.Endpoints[0].Connections, u.Endpoints[1].Connections = 0, 0 }
	for name, c := range map[string]struct {
		change func(*admin.Upstream)
		want   string
	}{
		"connected devices":      {func(*admin.Upstream) {}, "hooks_unused"},
		"a device that has left": {func(u *admin.Upstream) { noClients(u); u.Endpoints[0].ConnectsTotal = 1 }, "hooks_unused"},
		"no device yet":          {noClients, ""},
		"only HTTP clients":      {func(u *admin.Upstream) { u.Protocol = "http" }, ""},
		"a node without a name":  {func(u *admin.Upstream) { u.ExHook.Nodes = []exhook.NodeStatus{{Hooks: exhook.HooksUnconfirmed}} }, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess()
			p.facts.HooksInUse = nil
			c.change(&p.facts.Upstreams[0])
			if got := p.after(time.Minute); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}

func TestDeadPortsAreNamedByTheirNodeIfAllOfThemAreDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		u := &p.facts.Upstreams[0]
		for _, address := range []string{"n10:1", "n10:2", "n9:1", "n9:2"} {
			node, _, _ := strings.Cut(address, ":")
			u.Endpoints = append(u.Endpoints, admin.Endpoint{Address: address, Node: node, Cause: "refused", Reason: address})
		}
		u.Endpoints[5].Up = true
		p.after(time.Minute)
		groups := problem.ByCause(p.Latest())
		if len(groups) != 1 || len(groups[0]) != 3 || groups[0].Message(5) != "n9 n9:1, n10: down in upstream emqx: refused" {
			t.Errorf("%+v", groups)
		}
		if log := p.log.String(); !strings.Contains(log, `msg="problem began" node=n10`) {
			t.Error(log)
		}
	})
}

func TestWaitingAndDrainingAreProblemsOnlyIfTheyLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		p.facts.Listeners[0].Waiting, p.facts.Upgrade = 100, &upgrade.Report{State: upgrade.Done, Draining: 1}
		for _, step := range []struct {
			wait time.Duration
			want string
		}{{20 * time.Second, ""}, {time.Minute, "clients_waiting"}, {15 * time.Minute, "clients_waiting upgrade_stuck"}} {
			if got := p.after(step.wait); got != step.want {
				t.Errorf("after another %v: %q", step.wait, got)
			}
		}
	})
}

func TestOnlyADrainSilencesTheProblemsOfANode(t *testing.T) {
	const all = "hooks_missing node_outside_cluster proxy_mismatch hooks_differ endpoint_down"
	for state, c := range map[string]struct {
		status balancer.EndpointStatus
		want   string
	}{
		"drained":              {balancer.EndpointStatus{Draining: true, Drained: true}, ""},
		"drained and withheld": {balancer.EndpointStatus{Draining: true, Drained: true, Excluded: true}, ""},
		"withheld":             {balancer.EndpointStatus{Excluded: true}, all},
		"in service":           {balancer.EndpointStatus{}, all},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess()
			u := &p.facts.Upstreams[0]
			c.status.Address, c.status.Node = "a:1", "node1"
			u.Endpoints[0].EndpointStatus = c.status
			u.ExHook.Nodes = []exhook.NodeStatus{{Node: "emqx@a", Hooks: exhook.HooksMissing}}
			u.ExHook.Drift = []exhook.DriftStatus{{Node: "emqx@a", Unknown: []string{"client.connect"}}}
			p.facts.EMQXNodes = map[[2]string][]string{{"emqx", "a:1"}: {"emqx@a"}}
			p.facts.Reported = []problem.Problem{
				problem.New(problem.NodeOutsideCluster, "node node1 of emqx", ""), problem.New(problem.ProxyMismatch, "endpoint a:1 of emqx", ""),
			}
			got, want := strings.Fields(p.after(time.Minute)), strings.Fields(c.want)
			if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
				t.Errorf("%s: %v", state, got)
			}
			u.Endpoints[1].Node = "node1"
			if got := p.after(time.Minute); !strings.Contains(got, "node_outside_cluster") {
				t.Errorf("%s, but its other port is in service: %s", state, got)
			}
		})
	}
}

func TestAnEndpointThatAcceptsAWrongPasswordIsReportedOnceWhileItServes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		e := &p.facts.Upstreams[0].Endpoints[0]
		key := [2]string{"emqx", e.Address}
		p.facts.FailedChallenges = map[[2]string]challenge.Failure{key: {Reason: challenge.AcceptsReason}}
		if got := p.after(time.Minute); got != "hooks_missing" {
			t.Errorf("problems = %q, want hooks_missing", got)
		}
		p.facts.WithoutHooks = map[string][]hookgate.Withheld{"emqx": {{Node: "emqx@a"}}}
		p.facts.EMQXNodes = map[[2]string][]string{key: {"emqx@a"}}
		if got := p.after(time.Minute); got != "hooks_missing" {
			t.Errorf("problems if its node has also reported that = %q, want hooks_missing once", got)
		}
		p.facts.WithoutHooks = nil
		e.Draining, e.Drained = true, true
		if got := p.after(time.Minute); got != "" {
			t.Errorf("problems of the drained endpoint = %q, want none", got)
		}
	})
}

func TestTheRemedyForNoEndpointIsThatOfItsMissingHooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		u := &p.facts.Upstreams[0]
		u.Endpoints = u.Endpoints[:1]
		u.Endpoints[0].Excluded = true
		p.facts.FailedChallenges = map[[2]string]challenge.Failure{{"emqx", u.Endpoints[0].Address}: {Reason: challenge.AcceptsReason}}
		if got := p.after(time.Minute); got != "hooks_missing no_endpoint" {
			t.Fatalf("problems = %q, want hooks_missing and no_endpoint", got)
		}
		for _, found := range p.Current() {
			if found.Remedy != problem.MissingHooksAdvice {
				t.Errorf("remedy of %s = %q, want that for missing hooks", found.Kind, found.Remedy)
			}
		}
	})
}

func TestAWithheldNodeIsReportedOnceUnlessItIsDrained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		u := &p.facts.Upstreams[0]
		p.facts.WithoutHooks = map[string][]hookgate.Withheld{"emqx": {{Node: "emqx@a"}}}
		p.facts.EMQXNodes = map[[2]string][]string{{"emqx", u.Endpoints[0].Address}: {"emqx@a"}}
		if got := p.after(time.Minute); got != "hooks_missing" {
			t.Errorf("problems after another member's report = %q, want hooks_missing", got)
		}
		hooks := admin.Upstream{Name: "hooks", Protocol: "grpc", Endpoints: u.Endpoints[1:], ExHook: &exhook.Status{}}
		hooks.ExHook.Nodes = []exhook.NodeStatus{{Node: "emqx@a", Hooks: exhook.HooksMissing}}
		p.facts.Upstreams = append(p.facts.Upstreams, hooks)
		if got := p.after(time.Minute); got != "hooks_missing" {
			t.Errorf("problems if this process sees it too = %q, want hooks_missing once", got)
		}
		p.facts.Upstreams = p.facts.Upstreams[:1]
		u.Endpoints[0].Draining, u.Endpoints[0].Drained = true, true
		if got := p.after(time.Minute); got != "" {
			t.Errorf("problems of the drained node = %q, want none", got)
		}
	})
}
