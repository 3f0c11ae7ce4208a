package admintest

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/refused"
)

// Busy is a scene with something of everything.
func Busy() *Scene { return BusyAt(time.Now()) }

// BusyAt is Busy at a certain time.
func BusyAt(now time.Time) *Scene {
	s := &Scene{NotServed: Refused(now).Refused, Clients: clients(now)}
	s.Now.Limits = limits.Usage{Memory: 812 << 20, MemoryLimit: 4 << 30, Files: 102_950, FileLimit: 1 << 20}
	s.Now.Drains = admin.Drains{On: "all edges", Edges: []string{host, "edge-2"}}
	s.Now.Drains.Drained = []admin.DrainedEndpoint{{Upstream: "emqx", Endpoint: "10.0.0.14:1883", Name: "node4", Reason: "drained by hand", Connections: 211}}
	s.Blocks = []admin.Block{{ClientID: "meter-113", Until: now.Add(50 * time.Minute), By: "edge-2"}}
	s.Now.Listeners = []admin.Listener{
		{
			Name: "mqtts", Addresses: []string{"0.0.0.0:8884", "[::]:8884"}, Protocol: "mqtt", TLS: true, Upstream: "emqx", MaxConnections: 100_000,
			Active: 48210, Accepted: 1903112, Refused: map[string]uint64{"tls_failed": 120, "connect_rate": 7}, BytesIn: 3 << 30, BytesOut: 717 << 20,
			LastRefusal: "tls_failed: remote error: tls: unknown certificate authority",
			TLSVersions: map[string]int{"1.3": 40_112, "1.2": 8097, "1.0": 1}, MQTTVersions: map[string]int{"5": 30_200, "3.1.1": 18_010},
			TLSCiphers: map[string]int{"TLS_AES_128_GCM_SHA256": 40_112}, Protocols: map[string]int{"mqtt": 48_210},
		},
		{Name: "wss", Addresses: []string{"0.0.0.0:8084"}, Protocol: "mqtt_ws", TLS: true, Upstream: "emqx", Active: 3121, Accepted: 90231, Refused: map[string]uint64{}},
		{Name: "hooks", Addresses: []string{"127.0.0.1:9000"}, Protocol: "grpc", Upstream: "hooks", Active: 4, ActiveGRPC: 4, Accepted: 12, Refused: map[string]uint64{}},
	}
	s.Now.Upstreams = []admin.Upstream{
		{Name: "emqx", Protocol: "mqtt", Endpoints: Endpoints([]balancer.EndpointStatus{
			{Address: "10.0.0.11:1883", Name: "node1", Weight: 1, Source: "gossip", Up: true, Connections: 17002, ConnectsTotal: 900123, AnswerSeconds: 0.0042},
			{Address: "10.0.0.12:1883", Name: "node2", Weight: 1, Source: "gossip", Up: true, Connections: 16950, ConnectsTotal: 700120, FailuresTotal: 2, AnswerSeconds: 0.0038},
			{Address: "10.0.0.13:1883", Name: "node3", Weight: 2, Source: "gossip", Up: true, Connections: 17168, ConnectsTotal: 700120, AnswerSeconds: 0.61},
			{Address: "10.0.0.14:1883", Name: "node4", Weight: 1, Source: "static", Up: true, Drained: true, Reason: "drained by hand", Connections: 211, ConnectsTotal: 500120},
			{
				Address: "10.0.0.15:1883", Name: "node5", Weight: 1, Source: "gossip", Ejected: true, ConnectsTotal: 500120, FailuresTotal: 31,
				Reason: "3 failures in 10s, the last one while dialling: connection refused; tried again at 12:00:07",
			},
			{Address: "[2001:db8::16]:1883", Weight: 1, Source: "dns", DownSince: now.Add(-12 * time.Minute), Reason: "check failed: no answer within 2s (3 of 3)"},
		})},
		{Name: "hooks", Protocol: "grpc", Rebalances: true, Endpoints: []admin.Endpoint{
			{Address: "10.0.0.21:9000", Weight: 1, Source: "static", Up: true, Provider: &exhook.ProviderStatus{
				Connected: true, Loaded: true, Nodes: []string{"emqx@10.0.0.11", "emqx@10.0.0.12"},
				Hooks: []string{"emqx.exhook.v3 client.authenticate", "emqx.exhook.v3 message.publish (#)"}, InFlight: 3, Calls: 120031, Failures: 2, Seconds: 0.0013,
			}},
			{
				Address: "10.0.0.22:9000", Weight: 1, Source: "static", Reason: "not connected: connection refused, next try in 2s",
				Provider: &exhook.ProviderStatus{Calls: 100, Failures: 9},
			},
		}, ExHook: &exhook.Status{
			Nodes: []exhook.NodeStatus{
				{Node: "emqx@10.0.0.11", Version: "5.8.9", Protocol: "emqx.exhook.v3", CalledAs: "emqx.exhook.v3", Calls: 80120},
				{Node: "emqx@10.0.0.12", Version: "5.8.9", Protocol: "emqx.exhook.v3", CalledAs: "emqx.exhook.v2", Calls: 39911},
			},
			Drift: []exhook.DriftStatus{{Node: "emqx@10.0.0.12", Unknown: []string{"message.dropped"}}},
			Hooks: []exhook.HookStatus{
				{Name: "client.authenticate", Providers: 1, Calls: 4210, Seconds: 9, Fallbacks: 3, Errors: 3},
				{Name: "client.connected", Providers: 1, Calls: 4180, Seconds: 1, EarlyQueued: 4180},
				{Name: "message.publish", Providers: 1, Calls: 111021, Seconds: 140},
			},
		}},
	}
	s.Now.Members = []gossip.Member{
		{Name: "edge-1-a", Host: "edge-1", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), Alive: true, Self: true, Since: now.Add(-75 * time.Hour)},
		{Name: "node-11-a", Host: "node-11", Addr: netip.MustParseAddrPort("10.0.0.11:7946"), Alive: true, Since: now.Add(-70 * time.Hour)},
		{Name: "node-15-a", Host: "node-15", Addr: netip.MustParseAddrPort("10.0.0.15:7946"), Since: now.Add(-2 * time.Minute)},
	}
	s.Now.Certificates = []admin.Certificate{
		{
			CertFile: "/etc/mqedge/tls/edge.pem", Names: []string{"edge.example.com", "*.example.com"}, NotAfter: now.Add(61*24*time.Hour + time.Hour),
			ChainNotAfter: now.Add(61*24*time.Hour + time.Hour),
			Listeners:     []string{"mqtts", "wss"},
		},
		{
			CertFile: "/etc/mqedge/tls/old.pem", Names: []string{"old.example.com"}, NotAfter: now.Add(9*24*time.Hour + time.Hour),
			ChainNotAfter: now.Add(9*24*time.Hour + time.Hour),
			Listeners:     []string{"mqtts"}, Error: "key.pem: permission denied; the certificate loaded before stays in use",
		},
	}
	s.Samples, s.Periods = history(now, 2, wave), day(now)
	s.addTotals(now)
	s.Happened("info", "serving", "listener", "mqtts", "addresses", "0.0.0.0:8884, [::]:8884", "protocol", "mqtt", "tls", "true", "upstream", "emqx")
	s.Happened("info", "reloaded")
	s.Happened("info", "gossip member joined", "name", "node-11-a")
	s.Happened("error", "changed TLS files cannot be used; the previous files stay in use", "name", "mqtts", "error", "key.pem: permission denied")
	s.Happened("warn", "connections were refused", "listener", "mqtts", "refused", "proxy_header_untrusted", "reason", "10.9.9.9 is not in proxy_protocol.trust")
	s.Happened("warn", "gossip member is silent, its endpoints are suspected", "name", "node-15-a", "address", "10.0.0.15:7946")
	s.Happened("warn", "endpoint is down", "upstream", "emqx", "endpoint", "10.0.0.15:1883", "reason", "3 failures in 10s, the last one while dialling: connection refused")
	s.Happened("info", "endpoint drained by hand", "upstream", "emqx", "endpoint", "10.0.0.14:1883", "connections", "16233", "over", "30s")
	for i := range s.List.Events {
		s.List.Events[i].Time, s.List.Events[i].FirstTime = now, now
	}
	s.List.Events[6].Count, s.List.Events[6].FirstTime = 3, now.Add(-4*time.Minute)
	return s
}

// addTotals gives the endpoints of [BusyAt] their peaks and times out of service.
func (s *Scene) addTotals(now time.Time) {
	for address, totals := range map[string]journal.EndpointTotals{
		"10.0.0.11:1883": {PeakConnections: 17_410}, "10.0.0.12:1883": {PeakConnections: 17_395, OutOfServiceSeconds: 46},
		"10.0.0.13:1883": {PeakConnections: 21_870}, "10.0.0.14:1883": {PeakConnections: 16_233, OutOfServiceSeconds: 250},
		"10.0.0.15:1883": {PeakConnections: 9120, OutOfServiceSeconds: 3660}, "[2001:db8::16]:1883": {PeakConnections: 8804, OutOfServiceSeconds: 720},
		"10.0.0.21:9000": {PeakConnections: 1}, "10.0.0.22:9000": {PeakConnections: 1, OutOfServiceSeconds: 14_640},
	} {
		totals.CountedSince, totals.PeakAt = now.Add(-75*time.Hour), now.Add(-5*time.Hour)
		s.Change(address, func(e *admin.Endpoint) { e.EndpointTotals = totals })
	}
}

// Many is a scene with n endpoints, each tenth of them down.
func Many(n int) *Scene {
	s := Busy()
	u := admin.Upstream{Name: "many", Protocol: "mqtt"}
	for i := range n {
		e := admin.Endpoint{
			Address: fmt.Sprintf("10.1.%d.%d:1883", i/200, i%200), Weight: 1, Source: "dns", Up: i%10 != 0, Connections: int64(i), ConnectsTotal: uint64(i),
		}
		if !e.Up {
			e.Reason = "check failed: connection refused (3 of 3)"
		}
		u.Endpoints = append(u.Endpoints, e)
	}
	s.Now.Upstreams = []admin.Upstream{u}
	return s
}

// Nodes is a scene with that many nodes, which all have the same number of ports. The last ones are dead, and in the list of problems.
func Nodes(now time.Time, nodes, ports, dead int) *Scene {
	s := BusyAt(now)
	u := admin.Upstream{Name: "emqx", Protocol: "mqtt"}
	s.Now.Attention, s.Now.Drains.Drained = []admin.Problem{}, nil
	for port := range ports {
		for n := 1; n <= nodes; n++ {
			e := admin.Endpoint{
				Address: fmt.Sprintf("10.0.0.%d:%d", n, 1883+port), Node: fmt.Sprint("node", n), Weight: 1, Source: "static", Up: true, Connections: 100, ConnectsTotal: 120,
			}
			if n > nodes-dead {
				e.Up, e.Connections, e.DownSince, e.Cause = false, 0, now.Add(-time.Minute), "connect failed: connection refused"
				e.Reason = fmt.Sprintf("%s, next try in %ds", e.Cause, 1+(n+port)%9)
				p := problem.New(problem.EndpointDown, problem.EndpointSubject(e.Address, u.Name), e.Label()+" of upstream emqx is down: "+e.Reason)
				p.Since = e.DownSince
				s.Now.Attention = append(s.Now.Attention, p.WithCause(e.Node, "down in upstream emqx: "+e.Cause))
			}
			u.Endpoints = append(u.Endpoints, e)
		}
	}
	withStates(u.Endpoints)
	s.Now.Upstreams = []admin.Upstream{u}
	return s
}

// Refused returns sample refusals, the latest of them at now.
func Refused(now time.Time) admin.RefusedList {
	return admin.RefusedList{Total: 812, Refused: []refused.Entry{
		{
			Time: now, First: now.Add(-3 * time.Hour), Count: 91, Listener: "mqtts", Protocol: "mqtt", Address: netip.MustParseAddr("203.0.113.7"),
			CommonName: "dev-7", ServerName: "mqtt.example.com", TLSVersion: "1.3", Reason: "tls_failed",
			Error: "the client's certificate expired on 2026-11-02", Remedy: "renew it, or set tls.client_expiry_grace",
		},
		{
			Time: now.Add(-time.Minute), First: now.Add(-time.Minute), Count: 1, Listener: "mqtt", Protocol: "mqtt", Address: netip.MustParseAddr("2001:db8::77"),
			ClientID: "étage \x1b[31m\xff", Username: "sensor", Reason: "upstream_declined",
			Error: "upstream emqx: all 3 endpoints that were tried refused with 'Not authorized'", Remedy: "check the user name and password at EMQX",
		},
		{
			Time: now.Add(-time.Hour), First: now.Add(-time.Hour), Count: 1, Listener: "mqtt", Address: netip.MustParseAddr("203.0.113.8"),
			Reason: "denied", Error: "the address is in deny",
		},
	}}
}

// Endpoints builds the endpoints of an upstream that gets no gRPC calls.
func Endpoints(status []balancer.EndpointStatus) []admin.Endpoint {
	all := make([]admin.Endpoint, len(status))
	for i, s := range status {
		all[i].EndpointStatus = s
	}
	return withStates(all)
}

// withStates gives the endpoints their states, as an edge does.
func withStates(endpoints []admin.Endpoint) []admin.Endpoint {
	for i := range endpoints {
		endpoints[i].Decide()
	}
	return endpoints
}

// clients are dev-799 down to dev-700, and then dev-7, which has old versions.
func clients(now time.Time) []proxy.Connection {
	all := make([]proxy.Connection, 101)
	for i := range all {
		all[i] = proxy.Connection{
			ID: uint64(i), ClientID: fmt.Sprint("dev-", 799-i), Client: netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 51, 100, byte(i)}), 50412),
			Listener: "mqtts", Protocol: "mqtt", Version: "5", TLSVersion: "1.3", TLSCipher: "TLS_AES_128_GCM_SHA256",
			Endpoint: "10.0.0.11:1883", Name: "node1", Since: now.Add(-5 * time.Hour),
		}
	}
	old := &all[100]
	old.ClientID, old.Version, old.TLSVersion, old.TLSCipher = "dev-7", "3.1.1", "1.0", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"
	old.Endpoint, old.Name = "10.0.0.12:1883", "node2"
	return all
}

// UnderMaintenance is Busy with an absent endpoint, a removed upstream, a drain whose endpoint is gone, and a paused eviction.
func UnderMaintenance() *Scene {
	s := Busy()
	s.Change("10.0.0.12:1883", func(e *admin.Endpoint) {
		e.Absent = "withdrawn by its host"
	})
	absent := withStates([]admin.Endpoint{
		{Address: "10.0.1.1:1883", Connections: 77, Absent: "its upstream was removed"},
	})
	s.Now.Upstreams = append(s.Now.Upstreams, admin.Upstream{Name: "old", Protocol: "mqtt", Removed: true, Endpoints: absent})
	s.Now.Drains.Drained = append(s.Now.Drains.Drained, admin.DrainedEndpoint{Upstream: "emqx", Endpoint: "10.0.0.19:1883", Name: "node9", Reason: "drained by hand", Gone: true})
	s.Now.Drains.Evictions = []maintenance.Eviction{
		{Reason: "drained", Upstream: "emqx", Endpoint: "10.0.0.14:1883", Left: 211, Evicted: 40, Remaining: 25, Paused: "emqx refuses most of the moved clients"},
	}
	return s
}
