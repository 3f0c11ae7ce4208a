package hookgate_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	simTick        = 250 * time.Millisecond // The interval of gossip and of the checks.
	maxGossipDelay = time.Second
	maxBootGap     = 3 * time.Second // For so long, a starting node may admit everybody.
)

// world is a simulated site. Only the test's goroutine changes it.
type world struct {
	t         *testing.T
	random    *rand.Rand
	policy    hookgate.Policy
	loginTime time.Duration // It is not zero, or a loop of challenges would stop the clock.
	processes []*process
	cluster   []*broker // The brokers that are meant to have hooks.
	upstreams []*simUpstream
	trace     []string
	lastEvent time.Time

	mu         sync.Mutex
	challenges map[string]int // The answered challenges, by edge and address.
}

// broker models the EMQX node on one host.
type broker struct {
	ip          netip.Addr
	process     *process // It relays the hooks. It is nil if the broker has no passwords, and never has hooks.
	failsClosed bool
	drained     bool
	staleUnload map[*process]bool // The edges that may know of an unload, but not of its end.

	mu                      sync.Mutex // The test's goroutine reads without it.
	name                    string
	runs, booting, hasHooks bool
}

func (b *broker) caller() exhook.Caller { return exhook.Caller{Node: b.name, Source: b.ip} }
func (b *broker) admitsEverybody() bool {
	return b.runs && !b.hasHooks && (b.booting || !b.failsClosed)
}
func (b *broker) isHealthy() bool { return b.hasHooks && b.process.runs() }

func (b *broker) set(field *bool, value bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	*field = value
}

// login has a wrong password. The client id is empty unless the login is a challenge.
func (b *broker) login(clientID string) probe.ChallengeResult {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case !b.runs:
		return probe.ChallengeUnanswered
	case b.admitsEverybody():
		return probe.ChallengeAccepted
	case b.hasHooks:
		sender, _, _ := strings.Cut(clientID, exhook.ChallengeID("", ""))
		b.process.relay.authenticate(exhook.Sighting{Caller: b.caller(), ClientID: clientID, Sender: sender, Authenticates: true})
	}
	return probe.ChallengeRefused
}

// simUpstream is one port of some brokers.
type simUpstream struct {
	name    string
	port    uint16
	brokers []*broker
	backup  *broker // It is nil, or one of the brokers.
}

func (u *simUpstream) addressOf(b *broker) string { return netip.AddrPortFrom(b.ip, u.port).String() }

func (u *simUpstream) brokerAt(addr string) *broker {
	return u.brokers[slices.IndexFunc(u.brokers, func(b *broker) bool { return u.addressOf(b) == addr })]
}

func (u *simUpstream) endpoints() (all []balancer.Endpoint) {
	for _, b := range u.brokers {
		all = append(all, balancer.Endpoint{Addr: u.addressOf(b), Backup: b == u.backup})
	}
	return all
}

func (u *simUpstream) drains() balancer.DrainRule {
	drained := make(map[string]bool)
	for _, b := range u.brokers {
		drained[u.addressOf(b)] = b.drained
	}
	return func(addr, _, _ string) (string, bool) { return "drained", drained[addr] }
}

// simProber only connects, as the default health check does, unless logsIn is set.
type simProber struct {
	upstream *simUpstream
	logsIn   bool
}

func (p simProber) Probe(_ context.Context, addr string) error {
	b := p.upstream.brokerAt(addr)
	if p.logsIn {
		b.login("")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.runs {
		return &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	return nil
}

// newWorld returns a site in which nothing runs yet.
func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), challenges: make(map[string]int)}
	w.policy = oneOf(w, hookgate.Refuse, hookgate.Refuse, hookgate.Avoid)
	edges, nodes, hasSidecars, failsClosed := oneOf(w, 1, 2), oneOf(w, 1, 2, 3, 4), oneOf(w, true, false), oneOf(w, true, false)
	host := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}) }
	for i := range edges {
		w.processes = append(w.processes, &process{name: fmt.Sprint("edge", i+1), ip: host(101 + i), isEdge: true, gossips: true})
	}
	for i := range nodes {
		p := w.processes[i%edges]
		if hasSidecars {
			p = &process{name: fmt.Sprint("sidecar", i+1), ip: host(i + 1), gossips: i != 1 || oneOf(w, true, false)}
			w.processes = append(w.processes, p)
		}
		p.relay = &hookRelay{nodes: make(map[string]exhook.Observation)}
		w.cluster = append(w.cluster, &broker{ip: host(i + 1), name: "emqx@" + host(i+1).String(), process: p, failsClosed: failsClosed})
		w.cluster[i].staleUnload = make(map[*process]bool)
	}
	w.upstreams = []*simUpstream{{name: "mqtt", port: 1883, brokers: w.cluster}}
	if oneOf(w, true, false) {
		w.upstreams = append(w.upstreams, &simUpstream{name: "websocket", port: 8083, brokers: w.cluster})
	}
	open := &broker{ip: host(50), name: "the broker without passwords", runs: true}
	extra := oneOf(w, "none", "backup", "upstream")
	switch extra {
	case "backup":
		w.upstreams[0].brokers, w.upstreams[0].backup = append(slices.Clone(w.cluster), open), open
	case "upstream":
		w.upstreams = append(w.upstreams, &simUpstream{name: "open", port: 1883, brokers: []*broker{open}})
	}
	w.loginTime = oneOf(w, 7*time.Millisecond, 300*time.Millisecond)
	w.note("%d edges, %d nodes, policy %s, fail closed: %t, sidecars: %t, all gossip: %t, without passwords: %s",
		edges, nodes, w.policy, failsClosed, hasSidecars, nodes == 1 || w.cluster[1].process.gossips, extra)
	return w
}

func oneOf[T any](w *world, choices ...T) T { return choices[w.random.IntN(len(choices))] }

func (w *world) upTo(limit time.Duration) time.Duration {
	return time.Duration(w.random.Int64N(int64(limit) + 1))
}

func (w *world) upstreamsOf(p *process) []*simUpstream {
	if !p.isEdge {
		return nil
	}
	return w.upstreams
}

func (w *world) challengeSender(edge *process, u *simUpstream) func(context.Context, string, probe.ChallengeLogin) probe.ChallengeResult {
	return func(_ context.Context, addr string, login probe.ChallengeLogin) probe.ChallengeResult {
		result := u.brokerAt(addr).login(login.ClientID)
		<-time.After(w.loginTime)
		if result != probe.ChallengeUnanswered {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.challenges[edge.name+" to "+addr]++
		}
		return result
	}
}

func (w *world) resetChallenges() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.challenges)
}

// note records an event.
func (w *world) note(format string, args ...any) {
	w.resetChallenges()
	w.lastEvent = time.Now()
	w.trace = append(w.trace, w.lastEvent.UTC().Format("04:05.00 ")+fmt.Sprintf(format, args...))
}

// pass lets at least one tick pass, with gossip and checks.
func (w *world) pass(d time.Duration) {
	for range max(1, d/simTick) {
		synctest.Sleep(simTick)
		for _, p := range w.processes {
			if time.Now().Before(p.nextGossip) {
				continue
			}
			p.nextGossip = time.Now().Add(w.upTo(maxGossipDelay))
			for _, other := range w.processes {
				if other != p && p.hears(other) {
					p.receive(other)
					synctest.Wait()
				}
			}
		}
		w.check()
	}
	synctest.Sleep(time.Millisecond) // Reports are ordered by time, so the next event must not coincide with a hook call.
}
