package admin

import (
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/refused"
)

// TestTheAPIKeepsItsFields compares the answers with recorded ones. They may have more fields, and none less.
func TestTheAPIKeepsItsFields(t *testing.T) {
	const file = "testdata/api.json"
	addr := serve(t, &complete{process{config: "log: {level: info}\nlisteners: {mqtts: {bind: [127.0.0.1:1]}}\n"}}, loopback, "")
	answers := make(map[string]any)
	for _, path := range []string{
		"problems", "listeners", "upstreams", "members", "announcements", "certificates", "connections", "refused", "blocked", "drains", "drains/drain-1", "hosts/node2/drain/preview",
		"version", "events", "events?since=7", "history?since=5", "access", "config",
	} {
		got := ask(t, http.MethodGet, addr, "/api/v1/"+path)
		var v any
		if err := json.Unmarshal([]byte(got.body), &v); err != nil || got.status != http.StatusOK || got.header.Get("Content-Type") != "application/json" {
			t.Fatalf("%s: %d %v %s", path, got.status, err, got.body)
		}
		answers[path] = v
	}
	status := map[string]any{}
	if err := json.Unmarshal([]byte(ask(t, http.MethodGet, addr, "/api/v1/status").body), &status); err != nil {
		t.Fatal(err)
	}
	for name := range status {
		status[name] = true // it has the time, and what the other answers have
	}
	answers["status"] = status
	if *update {
		text, err := json.MarshalIndent(answers, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, append(text, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var want map[string]any
	if err := json.Unmarshal(text, &want); err != nil {
		t.Fatal(err)
	}
	for _, d := range differences("", answers, want) {
		t.Error(d)
	}
}

func TestWhatIsNotKnownOfAnEndpointIsAbsent(t *testing.T) {
	text, err := json.Marshal(Endpoint{})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"container", "connect_seconds", "answer_seconds", "provider"} {
		if strings.Contains(string(text), `"`+name+`"`) {
			t.Errorf("%s is in %s", name, text)
		}
	}
}

// differences lists what of want is not in got.
func differences(at string, got, want any) (found []string) {
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			for name, value := range want {
				found = append(found, differences(at+"."+name, got[name], value)...)
			}
			return found
		}
	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				found = append(found, differences(fmt.Sprintf("%s[%d]", at, i), got[i], want[i])...)
			}
			return found
		}
	default:
		if got == want {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s: got %v, want %v", at, got, want)}
}

// complete is a process that sets every field.
type complete struct{ process }

func (*complete) Listeners() []Listener {
	return []Listener{{
		Name: "mqtts", Addresses: []string{"127.0.0.1:8884"}, Protocol: "mqtt", TLS: true, Upstream: "emqx",
		Active: 1, HalfOpen: 2, Waiting: 3, Accepted: 4, Refused: map[string]uint64{"rate": 5}, Closed: map[string]uint64{"client_closed": 6},
		BytesIn: 7, BytesOut: 8, MessagesIn: 9, MessagesOut: 10, LastRefusal: "rate: too many",
	}}
}

func (*complete) Upstreams() []Upstream {
	return []Upstream{
		{Name: "emqx", Protocol: "mqtt", Endpoints: []Endpoint{
			{
				Address: "10.0.0.1:1883", Weight: 1, Source: "static", Up: true, Draining: true, Ejected: true, Reason: "drained by hand",
				Connections: 2, ConnectsTotal: 3, FailuresTotal: 4, ConnectSeconds: 0.5, AnswerSeconds: 0.25,
				Container: "emqx-1", State: Draining, Health: Up,
			},
			{State: Down, Health: Down, Address: "[::1]:1883"},
		}},
		{Name: "hooks", Protocol: "grpc", Endpoints: []Endpoint{{State: Down, Health: Down, Address: "10.0.0.1:9000", Provider: &exhook.ProviderStatus{
			Connected: true, Loaded: true, Nodes: []string{"emqx@10.0.0.1"}, Hooks: []string{"emqx.exhook.v3 message.publish (#)"},
			InFlight: 1, Limit: 12, Calls: 2, Failures: 3, Seconds: 0.5, LastError: "OnMessagePublish: no", UnknownHooks: []string{`"client.auth" (no such hook)`},
		}}}, ExHook: &exhook.Status{
			Nodes:   []exhook.NodeStatus{{Node: "emqx@10.0.0.1", Version: "5.8.9", Cluster: "emqxcl", Protocol: "emqx.exhook.v3", CalledAs: "emqx.exhook.v2", Calls: 1, Hooks: "partial", Reason: "early"}},
			Hooks:   []exhook.HookStatus{{Name: "message.publish", Providers: 1, Calls: 2, Errors: 3, Seconds: 0.5, Fallbacks: 4, EarlyQueued: 5, EarlyDropped: 6}},
			Drift:   []exhook.DriftStatus{{Node: "emqx@10.0.0.1", Unknown: []string{"client.connected"}, Unserved: []string{"client.authorize"}}},
			Queues:  []exhook.QueueStatus{{Name: "early_ack", Waiting: 6, OldestSeconds: 1.5, Failing: true}},
			Waiting: 7, EarlyWaiting: 8,
		}},
	}
}

func (*complete) Members() []gossip.Member {
	return []gossip.Member{{Name: "edge-1-a", Host: "edge-1", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), Alive: true, Left: true, Self: true, Since: noon}}
}

func (*complete) Announcements() announce.Status {
	return announce.Status{
		Announcements: []announce.EndpointStatus{{Service: "emqx", Address: "10.0.0.5:1883", Weight: 2, Container: "emqx-1", State: "down", Reason: "refused"}},
		Docker: &announce.EngineStatus{Socket: "/var/run/docker.sock", Connected: true, Error: "none", Containers: []announce.ContainerStatus{
			{Name: "emqx-1", Announced: 1, Reason: "a", Wrong: true, Warnings: []string{"b"}},
		}},
	}
}

func (*complete) FailedReload() *FailedReload {
	return &FailedReload{At: noon, Problems: []string{"mqedge.yaml:1:2: log: wrong"}}
}

func (*complete) LatestUpgrade() *upgrade.Report { return &upgrade.Report{} }

func (*complete) Successors() []container.Process { return []container.Process{{}} }

func (*complete) Certificates() []Certificate {
	return []Certificate{{
		CertFile: "edge.pem", Names: []string{"edge.example.com"}, Issuer: "CN=ca", NotBefore: noon, NotAfter: noon.Add(time.Hour),
		Listeners: []string{"mqtts"}, Error: "key.pem: permission denied",
	}}
}

func (*complete) Connections(group.Filter, int) (int, iter.Seq[proxy.Connection]) {
	return 1, slices.Values([]proxy.Connection{{
		ID: 1, Listener: "mqtts", Client: netip.MustParseAddrPort("203.0.113.7:51234"), Peer: netip.MustParseAddrPort("[2001:db8::1]:4000"), ClientID: "\xff", Username: "u", Version: "5", KeepAlive: 60,
		ServerName: "edge.example.com", Upstream: "emqx", Endpoint: "10.0.0.1:1883", Since: noon, BytesIn: 2, BytesOut: 3,
	}})
}

func (*complete) Events(since uint64) journal.EventList {
	return journal.EventList{Last: 7, Forgotten: 2, Events: []journal.Event{{
		ID: 7, FirstID: 3, Time: noon, FirstTime: noon, Count: 2, Level: "warn", Text: "t", Attributes: []journal.Attribute{{Name: "a", Value: "b"}},
	}}[min(since/7, 1):]}
}

func (*complete) History(since uint64) journal.History {
	s := journal.Series{journal.Unknown, 1048577, 0.33333}
	return journal.History{
		Seconds: 2, Last: since, Time: noon,
		Listeners: []journal.ListenerHistory{{Name: "mqtts", Active: s, Accepted: s, Refused: s, BytesIn: s, BytesOut: s, MessagesIn: s, MessagesOut: s}},
		Upstreams: []journal.UpstreamHistory{{Name: "hooks", Connections: s, Connects: s, Failures: s, Answer: s, Slowest: s, Calls: &journal.CallHistory{Rate: s, Errors: s, Mean: s, P99: s}}},
	}
}

func (*complete) Refused(refused.Filter) []refused.Entry {
	return []refused.Entry{{
		Time: noon, First: noon.Add(-3 * time.Hour), Count: 91, Listener: "mqtts", Protocol: "mqtt", Address: netip.MustParseAddr("203.0.113.7"),
		ClientID: "\xff", IDBytes: []byte{0xff}, Username: "device", CommonName: "dev-7", ServerName: "mqtt.example.com", TLSVersion: "1.3", Reason: "tls_failed",
		Error: "the client's certificate expired on 2026-11-02", Remedy: "renew it, or set tls.client_expiry_grace",
	}}
}
