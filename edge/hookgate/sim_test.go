package hookgate_test

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

var seeds = flag.Uint64("seeds", 0, "the number of simulated sites, instead of the default")

const (
	// noticeTime is how long an edge may take to learn of lost hooks from a relay. A relay that has just started waits for 5 s more.
	noticeTime = 2 * maxGossipDelay
	// openTime and closedTime are how long a node that admits or refuses everybody may get clients once the edge can know of it.
	openTime   = maxBootGap
	closedTime = maxBootGap + 7*time.Second
	// returnTime is how long a node may stay withheld after it has got its hooks, if no news of that arrives.
	returnTime = 8 * time.Second
	// settleTime exceeds the longest pause between two challenges.
	settleTime = 35 * time.Second
)

// TestSimulatedNodesComeAndGo puts random sites through restarts, unloads, upgrades, power cuts and lost gossip, and checks all the while
// which endpoints the pools hand out. No device logs in, so only the edges' own logins make the nodes call their hooks.
func TestSimulatedNodesComeAndGo(t *testing.T) {
	count := uint64(2)
	if testneed.Long() {
		count = 50
	}
	for seed := uint64(1); seed <= cmp.Or(*seeds, count); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				for _, p := range w.processes {
					defer p.stop()
				}
				w.repair()
				w.pass(15 * time.Second) // The upstreams become guarded.
				for range 25 {
					w.event()
					w.pass(w.upTo(oneOf(w, time.Second, 10*time.Second, time.Minute)))
				}
				w.repair()
				w.pass(settleTime)
				w.checkRecovery()
			})
		})
	}
}

// view is what the checks remember of one endpoint of a running edge.
type view struct {
	edge     *process
	upstream *simUpstream
	broker   *broker
	addr     string

	isUp        bool // It passes the health check.
	getsClients bool
	noticed     bool // The edge can know that the broker has no hooks.
	returning   bool // The health check has found the broker down, and the broker has neither stopped again nor got its hooks since.
	isUsable    bool // It is up, and the broker has been healthy for returnTime. No unload is known without its end.
	isKnownGood bool // It is up and undrained, and the edge has heard the relay of the healthy broker for settleTime.
	since       map[string]time.Time
}

// lasted returns for how long a named condition has been true. It must be called in every tick.
func (v *view) lasted(name string, condition bool) time.Duration {
	if !condition {
		delete(v.since, name)
		return 0
	}
	v.since[name] = cmp.Or(v.since[name], time.Now())
	return time.Since(v.since[name]) + simTick
}

func (v *view) update(isUp, getsClients bool) {
	b := v.broker
	v.isUp, v.getsClients = isUp, getsClients
	if b.process == nil {
		return
	}
	hearsRelay := v.edge.hears(b.process)
	relayIsReady := time.Since(b.process.startedAt) > 5*time.Second
	hasHeard := v.lasted("loss audible", !b.hasHooks && hearsRelay && relayIsReady) > noticeTime
	v.noticed = !b.hasHooks && (v.noticed || hasHeard || !isUp && !b.runs)
	if !b.runs || b.hasHooks {
		v.returning = !b.runs && !isUp
	}
	heardHealthyFor := v.lasted("heard healthy", b.isHealthy() && hearsRelay && isUp)
	if heardHealthyFor > settleTime {
		delete(b.staleUnload, v.edge)
	}
	v.isKnownGood = heardHealthyFor > settleTime && !b.drained
	v.isUsable = v.lasted("healthy", b.isHealthy() && isUp) > returnTime && !b.staleUnload[v.edge]
}

// offers returns the addresses that a client can get, at its first attempt or at a later one.
func offers(pool *balancer.Pool) (addrs []string) {
	var info balancer.PickInfo
	for {
		lease, err := pool.Pick(info)
		if err != nil {
			return addrs
		}
		addrs, info.Unfit = append(addrs, lease.Addr()), append(info.Unfit, lease.ID())
		lease.Done(balancer.Broken)
	}
}

func (w *world) check() {
	for _, p := range w.processes {
		for name, pool := range p.pools {
			views := slices.DeleteFunc(slices.Clone(p.views), func(v *view) bool { return v.upstream.name != name })
			offered := offers(pool)
			for _, e := range pool.Status().Endpoints {
				i := slices.IndexFunc(views, func(v *view) bool { return v.addr == e.Address })
				views[i].update(e.Up, slices.Contains(offered, e.Address))
			}
			for _, v := range views {
				w.checkSafety(v, views)
				w.checkService(v, views)
			}
		}
	}
	// An event causes a burst of challenges. Afterwards an endpoint gets at most one in 5 s, on average.
	sinceBurst := max(0, time.Since(w.lastEvent)-20*time.Second)
	w.checkChallenges(10 + int(sinceBurst/(5*time.Second)))
	if sinceBurst == 0 {
		w.resetChallenges()
	}
}

// checkSafety fails if a node without hooks gets clients. These situations are not covered:
//
//   - The health check misses the loss of the hooks, and the edge does not hear the node's relay.
//   - The node fails closed, and its sidecar has no gossip.
func (w *world) checkSafety(v *view, all []*view) {
	b := v.broker
	if b.process == nil {
		return
	}
	hasKnownGood := slices.ContainsFunc(all, func(v *view) bool { return v.isKnownGood })
	mayBeLastResort := w.policy == hookgate.Avoid && !slices.ContainsFunc(all, func(v *view) bool { return v.isUsable })
	isExposed := v.getsClients && v.noticed && b.runs
	if v.lasted("open", isExposed && b.admitsEverybody() && !mayBeLastResort) > openTime {
		w.fail(v, "admits everybody, and still gets clients")
	}
	if isExposed && b.admitsEverybody() && v.returning && hasKnownGood {
		w.fail(v, "has returned, admits everybody, and gets clients beside a healthy node")
	}
	if v.lasted("closed", isExposed && b.process.gossips && hasKnownGood) > closedTime {
		w.fail(v, "has no hooks, and still gets clients beside a healthy node")
	}
}

// checkFirstClients fails if an edge that has just started sends a client to a node that promptly admits everybody.
func (w *world) checkFirstClients(p *process) {
	for _, v := range p.views {
		mustBeWithheld := v.broker.process != nil && v.broker.admitsEverybody() && w.policy == hookgate.Refuse && w.loginTime < simTick
		if mustBeWithheld && slices.Contains(offers(p.pools[v.upstream.name]), v.addr) {
			w.fail(v, "admits everybody, and gets the first clients")
		}
	}
}

// checkService fails if clients are kept from brokers that work. A reported unload is believed until the edge hears of its end.
func (w *world) checkService(v *view, all []*view) {
	if v.broker.process == nil && !v.getsClients {
		w.fail(v, "has never had hooks, and is withheld")
	}
	if v.isKnownGood && !v.getsClients {
		w.fail(v, "is healthy, and is withheld although gossip works")
	}
	canServe := v.isUsable && !v.broker.drained
	if canServe && !slices.ContainsFunc(all, func(v *view) bool { return v.getsClients }) {
		w.fail(v, "is healthy, but clients are refused")
	}
	// The second exception of [world.checkSafety] applies. A backup is no substitute for a healthy node.
	seemsHealthy := func(v *view) bool {
		b := v.broker
		return b.process != nil && (b.isHealthy() || !b.process.gossips)
	}
	isServed := slices.ContainsFunc(all, func(v *view) bool { return v.getsClients && seemsHealthy(v) })
	if v.lasted("passed over", canServe && !isServed) > settleTime {
		w.fail(v, "is healthy, but no healthy node gets clients")
	}
}

// checkChallenges limits the challenges that an edge has sent to one endpoint since [world.resetChallenges].
func (w *world) checkChallenges(limit int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for route, count := range w.challenges {
		if count > limit {
			w.t.Fatalf("%d challenges from %s, want at most %d, after:\n%s", count, route, limit, strings.Join(w.trace, "\n"))
		}
	}
}

// checkRecovery fails unless a repaired site uses all its endpoints, reports no failure, and is left alone.
func (w *world) checkRecovery() {
	for _, p := range w.processes {
		failures := p.challenger.Failures()
		for _, v := range p.views {
			if failure, found := failures[[2]string{v.upstream.name, v.addr}]; found || !v.getsClients {
				w.fail(v, "has not recovered: "+failure.Reason)
			}
		}
	}
	w.resetChallenges()
	w.pass(settleTime)
	w.checkChallenges(0)
}

func (w *world) fail(v *view, what string) {
	w.note("%s: %s at %s %s", v.edge.name, v.broker.name, v.addr, what)
	for _, e := range v.edge.pools[v.upstream.name].Status().Endpoints {
		w.trace = append(w.trace, fmt.Sprintf("  %s, up: %t, reason: %q", e.Address, e.Up, e.Reason))
	}
	w.t.Fatal(strings.Join(w.trace, "\n"))
}
