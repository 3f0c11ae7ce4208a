package problems

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook"
)

func TestLastingHookQueuesAreAProblemWithTheirCause(t *testing.T) {
	type queues = []exhook.QueueStatus
	logins := exhook.QueueStatus{Name: "authenticate", Waiting: 1200, OldestSeconds: 4.21}
	backlog := exhook.QueueStatus{Name: "early_ack", Waiting: 7, OldestSeconds: 90}
	failing := backlog
	failing.Failing = true
	for name, c := range map[string]struct {
		queues          queues
		connected       bool
		message, remedy string
	}{
		"short waits":        {queues{{Name: "publish", Waiting: 50, OldestSeconds: 0.02}}, true, "", ""},
		"only in flight":     {queues{{Name: "early_ack"}}, true, "", ""},
		"a retry":            {queues{{Name: "early_ack", Waiting: 1, OldestSeconds: 1.4}}, true, "", ""},
		"overload":           {queues{logins}, true, "1,200 in queue authenticate for up to 4.2s", "add hook servers"},
		"a backlog":          {queues{backlog}, true, "7 in queue early_ack for up to 1m30s", "add hook servers"},
		"failing deliveries": {queues{logins, failing}, true, "deliveries of notifications fail", "check the log"},
		"no server":          {queues{failing}, false, "no hook server is connected", "start a hook server"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess()
			u := &p.facts.Upstreams[0]
			u.ExHook.Queues, u.ExHook.Waiting, u.ExHook.EarlyWaiting = c.queues, 50, 50
			if c.connected {
				u.Endpoints[0].Provider = &exhook.ProviderStatus{Connected: true, Loaded: true}
			}
			if got := p.after(20 * time.Second); got != "" {
				t.Errorf("%s: after 20 seconds: %s", name, got)
			}
			if got := p.after(20 * time.Second); (got == "clients_waiting") != (c.message != "") {
				t.Errorf("%s: after 40 seconds: %q", name, got)
			}
			for _, got := range p.Current() {
				if !strings.Contains(got.Message, c.message) || !strings.HasPrefix(got.Remedy, c.remedy) {
					t.Errorf("%s: %+v", name, got)
				}
			}
		})
	}
}

func TestAServerWithoutExHookIsAProblemWithItsOwnRemedy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProcess()
		e := &p.facts.Upstreams[0].Endpoints[0]
		e.Provider = &exhook.ProviderStatus{Connected: true, LacksService: true}
		if got := p.after(time.Minute); got != "endpoint_down" {
			t.Fatalf("the problems are %q, want endpoint_down", got)
		}
		if got := p.Current()[0]; !strings.Contains(got.Message, e.Address) || !strings.Contains(got.Remedy, "if it is not a hook server") {
			t.Errorf("the problem lacks the server or the remedy: %+v", got)
		}
	})
}

func TestFullGRPCServersAreAnOutageOnlyIfCallsExpireOrStall(t *testing.T) {
	for name, c := range map[string]struct {
		hooks   *exhook.Status
		expired uint64
		stalled bool
		want    string
	}{
		"hook servers":      {&exhook.Status{}, 0, false, ""},
		"other servers":     {nil, 0, false, "near_limit"},
		"some calls expire": {nil, 10, false, "near_limit calls_expiring"},
		"most calls expire": {nil, 60, false, "requests_failing near_limit"},
		"streams fill them": {nil, 0, true, "no_endpoint near_limit"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess()
			u := &p.facts.Upstreams[0]
			u.Protocol, u.ExHook, u.Endpoints = "grpc", c.hooks, u.Endpoints[:1]
			u.Endpoints[0].MaxConnections = int(u.Endpoints[0].Connections)
			p.facts.OtherCalls = map[string]exhook.OtherCalls{u.Name: {}}
			p.after(time.Minute)
			p.facts.OtherCalls[u.Name] = exhook.OtherCalls{Ended: 100, Expired: c.expired}
			p.facts.StalledCalls = map[string]bool{u.Name: c.stalled}
			if got := p.after(5 * time.Second); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
