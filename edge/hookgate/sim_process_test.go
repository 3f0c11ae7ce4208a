package hookgate_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
)

// process is an edge or a sidecar of the simulation. Its gate, challenger, pools and store are the real ones.
type process struct {
	name    string
	ip      netip.Addr
	isEdge  bool
	gossips bool
	relay   *hookRelay // It is nil if no node calls this process.

	isCutOff   bool // Its gossip is lost.
	nextGossip time.Time
	received   map[*records.Store]uint64 // The revision up to which it has the records of another store.

	startedAt  time.Time
	store      *records.Store
	challenger *challenge.Challenger
	pools      map[string]*balancer.Pool
	views      []*view
	cancel     func() // It is nil while the process is stopped.
}

func (p *process) runs() bool { return p.cancel != nil }

// hears reports whether what another process stores reaches p.
func (p *process) hears(other *process) bool {
	isConnected := func(p *process) bool { return p.gossips && !p.isCutOff }
	return p.runs() && other.runs() && (p == other || isConnected(p) && isConnected(other))
}

// start runs a process with the records of its predecessor. If the predecessor still runs, that is an upgrade.
func (w *world) start(p *process) {
	w.note("%s starts; upgrade: %t", p.name, p.runs())
	health := make(map[string][]balancer.HealthState)
	for name, pool := range p.pools {
		health[name] = pool.HealthStates()
	}
	p.stop()
	now, log := time.Now(), slog.New(slog.DiscardHandler)
	instance := fmt.Sprint(p.name, "~", now.UnixMilli())
	store := records.New(instance)
	if p.store != nil {
		must.Succeed(w.t, store.Restore(p.store.Snapshot(now, false), now))
	}
	p.store, p.received, p.pools = store, make(map[*records.Store]uint64), make(map[string]*balancer.Pool)
	p.startedAt = now
	challenges := challenge.Records{Store: store}
	challenger := challenge.New(challenge.Options{Records: challenges, Sender: "mqedge-probe-" + instance, Log: log})
	gate := hookgate.New(hookgate.Options{
		Store: store, NodeAt: challenges.NodeAt, Observed: challenger.Observe, Log: log,
		OwnNetworks: func() []netip.Prefix { return []netip.Prefix{netip.PrefixFrom(p.ip, 24)} },
	})
	config := hookgate.Config{Host: p.name, Upstreams: make(map[string]hookgate.Upstream)}
	if p.gossips {
		config.Member = func() netip.AddrPort { return netip.AddrPortFrom(p.ip, 7946) }
	}
	if p.relay != nil {
		p.relay.attach(gate)
		config.Observers = map[string]hookgate.Observer{"hooks": p.relay}
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	challenged := make(map[string]challenge.Upstream)
	for _, u := range w.upstreamsOf(p) {
		pool := balancer.New(u.name, balancer.Options{OnChange: func(balancer.Change) { challenger.Wake() }})
		pool.Update(u.endpoints())
		pool.SetDrains(u.drains())
		pool.Adopt(health[u.name], true)
		p.pools[u.name] = pool
		config.Upstreams[u.name] = hookgate.Upstream{Pool: pool, Policy: w.policy, Prober: simProber{upstream: u, logsIn: true}}
		challenged[u.name] = challenge.Upstream{Pool: pool, Send: w.challengeSender(p, u), Holds: w.policy.Firmness()}
		running.Go(func() {
			pool.Check(ctx, balancer.CheckOptions{Prober: simProber{upstream: u}, Interval: 2 * time.Second, Rise: 1})
		})
		for _, b := range u.brokers {
			v := &view{edge: p, upstream: u, broker: b, addr: u.addressOf(b), since: make(map[string]time.Time)}
			v.noticed = !b.hasHooks // An edge challenges every endpoint when it starts.
			p.views = append(p.views, v)
		}
	}
	gate.Configure(config)
	challenger.Configure(challenge.Config{Upstreams: challenged})
	if isUpgrade := len(health) > 0; !isUpgrade {
		challenger.FirstRound()
		w.checkFirstClients(p)
	}
	running.Go(func() { gate.Run(ctx) })
	running.Go(func() { challenger.Run(ctx) })
	p.challenger, p.cancel = challenger, func() {
		cancel()
		running.Wait()
	}
}

func (p *process) stop() {
	if !p.runs() {
		return
	}
	if p.relay != nil {
		p.relay.attach(nil)
	}
	p.cancel()
	p.cancel, p.pools, p.views = nil, nil, nil
}

// receive merges the shared records that have changed in another process.
func (p *process) receive(from *process) {
	changed, revision := from.store.Since(p.received[from.store], time.Now())
	p.received[from.store] = revision
	for _, r := range changed {
		if !r.Local {
			p.store.Merge(r, time.Now())
		}
	}
}

// hookRelay models an [exhook.Upstream], whose observations outlast a restart.
type hookRelay struct {
	mu        sync.Mutex
	gate      *hookgate.Gate // It is nil while the process is stopped.
	nodes     map[string]exhook.Observation
	connected map[string]bool // The nodes with a connection on which they have called a hook.
}

func (r *hookRelay) attach(gate *hookgate.Gate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gate, r.connected = gate, make(map[string]bool)
	for name, o := range r.nodes {
		o.Confirmed = false
		r.nodes[name] = o
	}
}

// update changes the observation of a node, if the relay runs and knows the node. change runs with the lock held.
func (r *hookRelay) update(name string, change func(o *exhook.Observation)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o, found := r.nodes[name]; found && r.gate != nil {
		change(&o)
		r.nodes[name] = o
	}
}

// load is a call of OnProviderLoaded.
func (r *hookRelay) load(c exhook.Caller) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.nodes[c.Node].Missing {
		r.gate.Wake()
	}
	r.nodes[c.Node] = exhook.Observation{
		Node: c.Node, Source: c.Source, At: now, LoadedAt: now, Load: exhook.Load{At: now}, HooksKnown: true, ChecksClients: true,
	}
}

// unload is a call of OnProviderUnloaded.
func (r *hookRelay) unload(c exhook.Caller) {
	r.update(c.Node, func(o *exhook.Observation) {
		o.At, o.Missing, o.Unloaded, o.Confirmed = time.Now(), true, true, false
		r.gate.Wake()
	})
}

// authenticate is a call of client.authenticate. The sighting has no client id unless the login is a challenge.
func (r *hookRelay) authenticate(s exhook.Sighting) {
	r.update(s.Node, func(o *exhook.Observation) {
		o.At, o.Confirmed, r.connected[s.Node] = time.Now(), true, true
		if s.ClientID != "" {
			r.gate.Sighted(s)
		}
	})
}

func (r *hookRelay) hangUp(c exhook.Caller) {
	r.update(c.Node, func(o *exhook.Observation) {
		if r.connected[c.Node] && !o.Missing {
			r.gate.HungUp(c)
		}
		o.Confirmed, r.connected[c.Node] = false, false
	})
}

func (r *hookRelay) Observations() []exhook.Observation {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.nodes))
}

func (r *hookRelay) NodeDoubted(o exhook.Observation, at time.Time) {
	r.update(o.Node, func(o *exhook.Observation) { o.Confirmed = o.Confirmed && !at.After(o.At) })
}

func (r *hookRelay) NodeRuns(o exhook.Observation, runs bool) {
	r.update(o.Node, func(o *exhook.Observation) { o.Stopped = o.Unloaded && !runs })
}

func (*hookRelay) MayCheckClients() bool { return true }

// A node always calls the same relay, so no other process has news of its hooks.
func (*hookRelay) NodeLoadedElsewhere(exhook.Observation, time.Time) {}
func (*hookRelay) NodeGotList(exhook.Observation, exhook.Load)       {}
func (*hookRelay) NodeGone(exhook.Observation, time.Time)            {}
