//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/bench/peers"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/internal/beat"
)

// measure runs the work of a scenario on a new test bed.
type measure func(context.Context, *bed, settings) (report.Measurement, error)

// scenario is one thing to measure. To add one, add a line to scenarios. New work needs a function like idle, messages, transfer, setup,
// calls and requests.
type scenario struct {
	name, title, unit string
	memoryTitle       string // The title of a second figure, if the scenario also measures memory.
	key               keyType
	clientCA          keyType  // The key of the CA of the clients' certificates, or noKey without mTLS.
	tls12             bool     // instead of TLS 1.3
	grpc              bool     // calls to hook servers
	busy              bool     // the hook servers have few workers and take time
	http              bool     // requests to a site
	ws                bool     // MQTT over WebSocket
	overLink          bool     // The client has a link with a delay, whose bytes and packets are further figures.
	healthChecks      bool     // HAProxy and mqedge-translate check their endpoints.
	apart             bool     // the proxy has one core, and everything else the others
	cores             int      // The proxy runs as if the host had so many cores, unless this is 0.
	more              bool     // more is better
	latency           bool     // the summary has the round trip beside the figure
	against           []string // the variants that take part, besides the default mqedge
	memory            bool     // varies little, so few rounds are enough
	manyRounds        int      // The rounds that it needs because it varies much, or 0.
	slow              bool     // not with --quick
	extra             bool     // only if it is named
	measure           measure
	target            *report.Target
	bytesTarget       *report.Target
}

func scenarios() []scenario {
	return slices.Concat(
		idleScenarios(), messageScenarios(), quietScenarios(), dayScenarios(), setupScenarios(), deviceScenarios(), limitScenarios(),
		bulkScenarios(), webSocketScenarios(), callScenarios(), overloadScenarios(),
	)
}

// Each scenario compares with the variants that can be the best in it. All variants would take hours.
var (
	leanest     = []string{"4k-w1"}
	forSmall    = []string{"", "4k-w1"}
	forSetups   = []string{"setup-w1"}
	forQuiet    = []string{""}
	forDevice   = []string{""}
	forBulk     = []string{"64k", "64k-w1"}
	forCalls    = []string{"grpc", "grpc-w1"}
	forBusy     = []string{"grpc-w1", "limit-w1"}
	forDay      = []string{"setup-w1", "translate"}
	forLargeDay = []string{"4k", "translate"}
	forRequest  = []string{"", "w1"}
)

func idleScenarios() []scenario {
	return []scenario{
		{name: "idle-tls", title: "memory per idle TLS connection", unit: "KiB", key: ecdsaKey, against: leanest, memory: true, measure: idle},
		{name: "idle-tls12", title: "memory per idle TLS 1.2 connection", unit: "KiB", key: ecdsaKey, tls12: true, against: leanest, memory: true, extra: true, measure: idle},
		{
			name: "idle-wss", title: "memory per idle WebSocket with TLS", unit: "KiB",
			key: ecdsaKey, ws: true, against: leanest, memory: true, slow: true, measure: idle,
		},
		{name: "idle-plain", title: "memory per idle plain connection", unit: "KiB", against: leanest, memory: true, measure: idle},
		{name: "burst-traffic", title: "memory per TLS connection after a burst, with traffic", unit: "KiB", key: ecdsaKey, against: leanest, memory: true, extra: true, measure: afterBurst(0)},
		{name: "burst-churn", title: "memory per TLS connection after a burst, with traffic and churn", unit: "KiB", key: ecdsaKey, against: leanest, memory: true, extra: true, measure: afterBurst(20)},
		{name: "idle-cpu", title: "CPU of an idle edge", unit: "ms/s", against: leanest, slow: true, measure: idleCPU},
		{name: "broadcast", title: "CPU per client of a broadcast to idle TLS clients", unit: "µs", key: ecdsaKey, against: leanest, slow: true, measure: broadcast},
	}
}

func messageScenarios() []scenario {
	all := []scenario{
		{name: "msg-tls-20k", title: "CPU per TLS message, 20,000/s", key: ecdsaKey, measure: messages(20_000, 500)},
		{name: "msg-tls-4k", title: "CPU per TLS message, 4,000/s", key: ecdsaKey, measure: messages(4_000, 500)},
		{name: "msg-tls12-20k", title: "CPU per TLS 1.2 message, 20,000/s", key: ecdsaKey, tls12: true, extra: true, measure: messages(20_000, 500)},
		{name: "msg-tls12-4k", title: "CPU per TLS 1.2 message, 4,000/s", key: ecdsaKey, tls12: true, extra: true, measure: messages(4_000, 500)},
		{name: "msg-wss-4k", title: "CPU per WebSocket message with TLS, 4,000/s", key: ecdsaKey, ws: true, slow: true, measure: messages(4_000, 500)},
		{name: "msg-plain-20k", title: "CPU per plain message, 20,000/s", measure: messages(20_000, 500)},
		{name: "msg-plain-4k", title: "CPU per plain message, 4,000/s", measure: messages(4_000, 500)},
	}
	for _, conns := range []int{100, 1000, 9000} {
		all = append(all, scenario{
			name: fmt.Sprintf("msg-tls-%dc", conns), title: fmt.Sprintf("CPU per TLS message, 10,000/s over %d connections", conns),
			key: ecdsaKey, extra: true, measure: messages(10_000, conns),
		})
	}
	return small(all)
}

// quietScenarios measure the usual state of an edge, in which many cores have little to do.
func quietScenarios() []scenario {
	all := []scenario{
		{name: "quiet-100", title: "CPU per TLS message of a quiet fleet, 100/s", measure: quietFleet(100)},
		{name: "quiet-1k", title: "CPU per TLS message of a quiet fleet, 1,000/s", measure: quietFleet(1_000)},
	}
	for i := range all {
		all[i].title += fmt.Sprintf(", %d imitated cores", quietCores)
		all[i].unit, all[i].against, all[i].target = "µs", forQuiet, &report.Target{TimesNginx: 1.4}
		all[i].key, all[i].cores, all[i].slow = ecdsaKey, quietCores, true
	}
	return all
}

// dayScenarios measure what an operator pays for most of the time.
func dayScenarios() []scenario {
	day := scenario{
		name: "ordinary-day", title: "CPU for 9,000 TLS devices", memoryTitle: "memory per device", unit: "ms/s",
		key: ecdsaKey, healthChecks: true, against: forDay, slow: true, target: &report.Target{BestPeer: true}, measure: ordinaryDay,
	}
	large := day
	large.name, large.cores, large.against = "ordinary-day-32", quietCores, forLargeDay
	imitated := fmt.Sprintf(", %d imitated cores", quietCores)
	large.title += imitated
	large.memoryTitle += imitated
	return []scenario{day, large}
}

func setupScenarios() []scenario {
	all := []scenario{
		{name: "setup-ecdsa", title: "CPU per TLS connection, ECDSA P-256", key: ecdsaKey, measure: setup(full)},
		{name: "setup-p384", title: "CPU per TLS connection, ECDSA P-384", key: p384Key, measure: setup(full)},
		{name: "setup-mlkem", title: "CPU per TLS connection, ECDSA P-256, X25519MLKEM768 offered", key: ecdsaKey, measure: setup(postQuantum)},
		{name: "setup-rsa", title: "CPU per TLS connection, RSA-2048", key: rsaKey, measure: setup(full)},
		{name: "setup-resumed", title: "CPU per TLS connection, resumed", key: ecdsaKey, measure: setup(resumed)},
		{name: "setup-tls12", title: "CPU per TLS 1.2 connection, ECDSA P-256", key: ecdsaKey, tls12: true, extra: true, measure: setup(full)},
		{name: "setup-tls12-resumed", title: "CPU per TLS 1.2 connection, resumed", key: ecdsaKey, tls12: true, extra: true, measure: setup(resumed)},
		{name: "setup-p384-group", title: "CPU per TLS connection, ECDSA P-384, key exchange on P-384", key: p384Key, extra: true, measure: setup(onP384)},
		{name: "setup-mtls-p256", title: "CPU per mTLS connection, P-256 CA, X25519", key: ecdsaKey, clientCA: ecdsaKey, extra: true, measure: setup(full)},
		{name: "setup-mtls-p384", title: "CPU per mTLS connection, P-384 CA, X25519", key: ecdsaKey, clientCA: p384Key, extra: true, measure: setup(full)},
		{name: "setup-wss", title: "CPU per WebSocket with TLS, ECDSA P-256", key: ecdsaKey, ws: true, slow: true, measure: setup(full)},
		{name: "setup-plain", title: "CPU per plain connection", measure: setup(full)},
	}
	for i := range all {
		all[i].unit, all[i].against = "µs", forSetups
	}
	return all
}

// deviceScenarios measure what a device pays, and not the proxy.
func deviceScenarios() []scenario {
	fewerBytes := &report.Target{BestPeer: true, Strict: true}
	all := []scenario{
		{name: "device-tls13", title: "TLS 1.3", bytesTarget: fewerBytes, measure: wake(full)},
		{name: "device-tls13-resumed", title: "TLS 1.3, resumed", bytesTarget: fewerBytes, measure: wake(resumed)},
		{name: "device-tls12", title: "TLS 1.2", tls12: true, measure: wake(full)},
		{name: "device-tls12-resumed", title: "TLS 1.2, resumed", tls12: true, measure: wake(resumed)},
	}
	for i := range all {
		all[i].title = "time to CONNACK with Nagle's algorithm, " + all[i].title
		all[i].unit, all[i].against, all[i].target = "ms", forDevice, &report.Target{Value: float64(promptLogin.Milliseconds())}
		all[i].key, all[i].overLink, all[i].slow = ecdsaKey, true, true
	}
	return all
}

// limitScenarios measure what a proxy can do with one core.
func limitScenarios() []scenario {
	all := []scenario{
		{name: "storm-ecdsa", title: "time until 99 % of 8,000 clients are connected, ECDSA P-256", unit: "s", key: ecdsaKey, manyRounds: 15, measure: storm(full)},
		{name: "storm-rsa", title: "time until 99 % of 8,000 clients are connected, RSA-2048", unit: "s", key: rsaKey, measure: storm(full)},
		{name: "storm-resumed", title: "time until 99 % of 8,000 clients are connected, with tickets", unit: "s", key: ecdsaKey, measure: storm(resumed)},
		{name: "storm-impatient-rsa", title: "share of the full connect rate with clients that give up, RSA-2048 (more is better)", unit: "%", key: rsaKey, more: true, measure: impatientStorm},
		{name: "storm-latency", title: "round trip of connected clients during a storm, p99", unit: "ms", key: ecdsaKey, manyRounds: 45, measure: stormLatency},
		{
			name: "capacity-tls", title: "TLS messages that one core sustains (more is better)", unit: "k/s",
			key: ecdsaKey, more: true, latency: true, against: leanest, measure: capacity,
		},
	}
	for i := range all {
		all[i].apart, all[i].slow = true, true
		if all[i].against == nil {
			all[i].against = forSetups
		}
	}
	return all
}

// small completes scenarios that measure the CPU time for small packets.
func small(all []scenario) []scenario {
	for i := range all {
		all[i].unit, all[i].against = "µs", forSmall
	}
	return all
}

func callScenarios() []scenario {
	return []scenario{
		{name: "grpc-5k", title: "CPU per gRPC call, 5,000/s", unit: "µs", grpc: true, against: forCalls, measure: calls(5_000)},
		{name: "grpc-full", title: "CPU per gRPC call, at full speed", unit: "µs", grpc: true, against: forCalls, measure: calls(0)},
		{name: "grpc-idle", title: "memory per idle gRPC connection", unit: "KiB", grpc: true, against: forCalls, memory: true, extra: true, measure: idleCallers},
		{name: "http-8", title: "CPU per HTTP/1.1 request, 8 at once", unit: "µs", http: true, against: forRequest, measure: requests(8)},
		{name: "http-256", title: "CPU per HTTP/1.1 request, 256 at once", unit: "µs", http: true, against: forRequest, measure: requests(256)},
	}
}

// overloadScenarios measure what becomes of logins when the hook servers are the bottleneck.
func overloadScenarios() []scenario {
	all := []scenario{
		{name: "overload-logins", title: "capacity that serves logins in time, at 3 times the capacity (more is better)", more: true, target: &report.Target{Value: 90}, measure: tooManyLogins},
		{name: "overload-fleet", title: "time until 90 % of a fleet that retries is back", unit: "s", measure: returningFleet},
		{name: "overload-messages", title: "logins that succeed beside messages at twice the capacity (more is better)", more: true, target: &report.Target{Value: 99}, measure: tooManyMessages},
		{name: "overload-pause", title: "logins that fail at 85 % load with a pause of 2 s", target: &report.Target{BestPeer: true}, measure: pausedServers},
	}
	for i := range all {
		all[i].unit, all[i].against = cmp.Or(all[i].unit, "%"), forBusy
		all[i].grpc, all[i].busy, all[i].slow = true, true, true
	}
	return all
}

func bulkScenarios() (all []scenario) {
	for _, key := range []keyType{ecdsaKey, noKey} {
		for _, way := range []string{"up", "down"} {
			all = append(all, bulkScenario(key, way, 1), bulkScenario(key, way, 8))
		}
	}
	return all
}

func bulkScenario(key keyType, way string, streams int) scenario {
	layer, through, many := "plain", "plain", "one stream"
	if key != noKey {
		layer, through = "tls", "TLS"
	}
	if streams > 1 {
		many = fmt.Sprintf("%d streams", streams)
	}
	return scenario{
		name:  fmt.Sprintf("bulk-%s-%s-%d", layer, way, streams),
		title: fmt.Sprintf("CPU for bulk data, %s, %s, %s", through, way, many),
		unit:  "s/GiB", key: key, against: forBulk, extra: streams == 1, measure: transfer(streams, way == "down"),
	}
}

// webSocketScenarios show what websocket.terminate costs, together with idle-wss and msg-wss-4k.
func webSocketScenarios() []scenario {
	all := small([]scenario{
		{name: "msg-ws-20k", title: "CPU per WebSocket message, 20,000/s", measure: messages(20_000, 500)},
		{name: "msg-ws-4k", title: "CPU per WebSocket message, 4,000/s", measure: messages(4_000, 500)},
		{name: "msg-wss-20k", title: "CPU per WebSocket message with TLS, 20,000/s", key: ecdsaKey, measure: messages(20_000, 500)},
	})
	all = append(all, scenario{name: "idle-ws", title: "memory per idle WebSocket", unit: "KiB", against: leanest, memory: true, measure: idle})
	for _, key := range []keyType{noKey, ecdsaKey} {
		layer, through := "ws", "WebSocket"
		if key != noKey {
			layer, through = "wss", "WebSocket with TLS"
		}
		for _, way := range []string{"up", "down"} {
			all = append(all, scenario{
				name: fmt.Sprintf("bulk-%s-%s-8", layer, way), title: fmt.Sprintf("CPU for bulk data, %s, %s, 8 streams", through, way),
				unit: "s/GiB", key: key, against: forBulk, measure: transfer(8, way == "down"),
			})
		}
	}
	for i := range all {
		all[i].ws, all[i].extra = true, true
	}
	return all
}

func names() (all []string) {
	for _, s := range scenarios() {
		all = append(all, s.name)
	}
	return all
}

// takes reports whether a peer takes part. Peers that are named do, unless they are made for other work. A quick run compares only with
// the default configurations.
func (s scenario) takes(p peers.Peer, set settings) bool {
	switch {
	case p.Name == peers.Libcrypto:
		return s.key == rsaKey
	case !s.suits(p.Tuned), p.Terminates && !s.ws:
		return false
	case p.Tuned == "translate" && strings.HasPrefix(s.name, "bulk"): // The sink knows the bulk protocol only in MQTT 3.1.1.
		return false
	case len(set.peers) > 0:
		return true
	case set.quick:
		return p.Variant() == ""
	case p.IsMqedge() && (p.Variant() == "" || p.Variant() == "limit"):
		return true
	}
	return slices.Contains(s.against, p.Variant())
}

// suits reports whether a tuned variant is made for the work of the scenario.
func (s scenario) suits(tuned string) bool {
	switch tuned {
	case "":
		return true
	case "grpc":
		return s.grpc
	case "limit":
		return s.busy
	default:
		return !s.grpc && !s.http
	}
}

func (s scenario) rounds(set settings) int {
	switch {
	case s.memory:
		return min(set.rounds, set.memoryRounds)
	case set.extendsNoisy:
		return max(set.rounds, s.manyRounds)
	}
	return set.rounds
}

// chosen returns the scenarios that were named, or else those of the table in README.md. A quick run omits the slow ones.
func (set settings) chosen() []scenario {
	return slices.DeleteFunc(scenarios(), func(s scenario) bool {
		if len(set.only) > 0 {
			return !slices.Contains(set.only, s.name)
		}
		return s.extra || s.slow && set.quick
	})
}

// step is one round of a scenario. Both are counted from 0.
type step struct{ scenario, round int }

// steps returns the order in which the rounds of the chosen scenarios run.
func (set settings) steps(chosen []scenario) (all []step) {
	for i, sc := range chosen {
		for round := range sc.rounds(set) {
			all = append(all, step{i, round})
		}
	}
	if set.alternate {
		slices.SortStableFunc(all, func(a, b step) int { return cmp.Compare(a.round, b.round) })
	}
	return all
}

// pause waits for d. If ctx ends first, it returns the error of ctx.
func pause(ctx context.Context, d time.Duration) error {
	if !beat.Sleep(ctx, d) {
		return ctx.Err()
	}
	return nil
}
