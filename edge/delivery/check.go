package delivery

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

// Options do not change while a check runs.
type Options struct {
	Upstream string
	ClientID string               // The beginning of the client ids. Each connection adds a random part.
	Interval time.Duration        // The length of a round. 0 is a second.
	Before   map[string]Judgement // From [Check.Judgements] of the previous process.
	Changed  func()               // It is called when nodes are withheld, restored or become unreachable. It may be nil, and must not block.
	Log      *slog.Logger
}

// Config is what a reload can change.
type Config struct {
	Account
	Dialer dial.Dialer
	Gate   *probe.Gate // It limits the failed logins of a single check. A check that keeps running has none.
	Policy Policy
	// Known returns the endpoints of the upstream, including those that are down or not ready.
	Known func() []balancer.Endpoint
	// Pool is the pool of the upstream. Followers are the pools of other upstreams, in which the same nodes are withheld.
	Pool      *balancer.Pool
	Followers []*balancer.Pool
}

// Account says how the check uses a node. The check connects again when it changes.
type Account struct {
	Username, Password string
	Topic              string // The first levels of the topics.
	WebSocket          bool
}

// Check is the delivery check of an upstream. It is safe for concurrent use.
type Check struct {
	o      Options
	name   string // The level of the topics that keeps the messages of different checks apart.
	result atomic.Pointer[Result]
	logins atomic.Uint64 // It gives each [Connection] its number.

	mu     sync.Mutex
	config Config
	series string // See [Connection].
	nodes  []node
	links  map[string]*link
	slots  []*link // The same links. A slot is nil if it is free.
	rounds rounds
	judge  judge
}

// New returns a check that needs [Check.Configure] before it can run.
func New(o Options) *Check {
	o.Interval = cmp.Or(o.Interval, time.Second)
	c := &Check{o: o, name: probe.RandomName(), series: probe.RandomName(), links: make(map[string]*link), judge: judge{nodes: make(map[string]*Judgement)}}
	for name, j := range o.Before {
		c.judge.nodes[name] = &j
	}
	c.result.Store(new(Result))
	return c
}

// Configure replaces the configuration, and returns when the pools have their exclusions. Verdicts and connections are kept.
func (c *Check) Configure(config Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.config.Followers {
		if !slices.Contains(config.Followers, p) {
			p.Exclude(c.owner(), balancer.Exclusion{})
		}
	}
	if config.Account != c.config.Account {
		c.dropLinks(func(*link) bool { return true })
		c.series = probe.RandomName()
	}
	c.config = config
	c.findNodes()
	c.apply()
}

// Run checks the nodes until ctx ends. The exclusions stay until [Check.Close].
func (c *Check) Run(ctx context.Context) { c.runUntil(ctx, func() bool { return false }) }

// Once runs the check only until it has a verdict for each node.
func (c *Check) Once(ctx context.Context) *Result {
	c.runUntil(ctx, func() bool {
		return !slices.ContainsFunc(c.Result().Nodes, func(n Node) bool { return n.Verdict == Waiting })
	})
	return c.Result()
}

// Close ends the exclusions. A check that was never configured has none.
func (c *Check) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.config.Pool == nil {
		return
	}
	for _, p := range c.pools() {
		p.Exclude(c.owner(), balancer.Exclusion{})
	}
}

// Result returns the latest result.
func (c *Check) Result() *Result { return c.result.Load() }

// Problem returns what an operator has to attend to, or nil.
func (c *Check) Problem() error { return c.Result().problem() }

// Judgements returns the verdicts for [Options].Before of the next process.
func (c *Check) Judgements() map[string]Judgement {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[string]Judgement)
	for name, j := range c.judge.nodes {
		all[name] = *j
	}
	return all
}

func (c *Check) runUntil(ctx context.Context, done func() bool) {
	var links sync.WaitGroup
	defer links.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for !done() {
		c.beginRound(ctx, &links)
		if !beat.Sleep(ctx, c.o.Interval) { // Unlike a ticker, this gives a round its whole time even if the process has been stalled.
			return
		}
		c.endRound()
	}
}

// beginRound publishes on all nodes, and connects to those that are new.
func (c *Check) beginRound(ctx context.Context, links *sync.WaitGroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.publish(c.links[c.rounds.hub])
	for _, n := range c.nodes {
		if c.links[n.name] == nil {
			c.startLink(ctx, links, n)
		}
	}
}

func (c *Check) endRound() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.findNodes()
	seen := make(map[string]observation)
	for _, n := range c.nodes {
		seen[n.name] = observation{}
		if l := c.links[n.name]; l != nil {
			seen[n.name] = l.take(c.slots)
		}
	}
	c.rounds.end(seen)
	c.judge.round(&c.rounds, seen)
	c.apply()
}

// findNodes updates the nodes from the endpoints of the upstream. It drops the link to a node that is gone or has another address, and takes
// the latter as a restart. It needs c.mu, as do the following methods.
func (c *Check) findNodes() {
	c.nodes = nodesOf(c.config.Known())
	byName := make(map[string]node)
	for _, n := range c.nodes {
		byName[n.name] = n
	}
	c.judge.setNodes(slices.Collect(maps.Keys(byName)))
	c.dropLinks(func(l *link) bool {
		n, known := byName[l.node]
		hasNewAddress := known && !slices.Contains(n.addresses, l.addresses[0])
		if hasNewAddress {
			c.judge.restarted(l.node)
		}
		return !known || hasNewAddress
	})
}

// publish sends the messages of a round. If hub is nil, it tests all pairs of nodes, and otherwise only those with the hub.
func (c *Check) publish(hub *link) {
	t := c.topics()
	for _, l := range c.links {
		if hub == nil || l == hub {
			l.publish(t.toAll(l.slot))
		} else {
			l.publish(t.toOne(l.slot, hub.slot))
		}
	}
}

// startLink connects to a node in the first free slot. If it has to add a slot, the other links subscribe to the topics of that slot.
func (c *Check) startLink(ctx context.Context, links *sync.WaitGroup, n node) {
	if !slices.Contains(c.slots, nil) {
		c.slots = append(c.slots, nil)
		for _, other := range c.links {
			other.subscribe(c.topics())
		}
	}
	l := &link{node: n.name, addresses: n.addresses, slot: slices.Index(c.slots, nil), minPause: c.o.Interval / 2, check: c}
	ctx, l.stop = context.WithCancel(ctx)
	c.links[n.name] = l
	c.slots[l.slot] = l
	links.Go(func() { l.run(ctx) })
}

func (c *Check) dropLinks(drop func(*link) bool) {
	for name, l := range c.links {
		if drop(l) {
			l.stop()
			delete(c.links, name)
			c.slots[l.slot] = nil
		}
	}
}

// hasDropped reports whether a link is no longer that of its node. Its goroutine may still be running.
func (c *Check) hasDropped(l *link) bool { return c.links[l.node] != l }

func (c *Check) topics() topics {
	return topics{prefix: c.config.Topic + "/" + c.name + "/", slots: len(c.slots)}
}

func (c *Check) owner() string { return "delivery " + c.o.Upstream }

func (c *Check) pools() []*balancer.Pool {
	return append([]*balancer.Pool{c.config.Pool}, c.config.Followers...)
}

// apply publishes a new result, and puts it in force.
func (c *Check) apply() {
	r := newResult(c.o.Upstream, &c.config, c.nodes, c.judge.nodes)
	before := c.result.Swap(r)
	c.config.Pool.Exclude(c.owner(), balancer.Exclusion{Reason: r.exclusion})
	for _, p := range c.config.Followers {
		p.Exclude(c.owner(), balancer.Exclusion{Reason: r.exclusionOfKnown})
	}
	c.recheckEndpoints(before, r)
	r.logChanges(before, c.o.Log)
	if r.changesExclusions(before) {
		c.notifyChanged()
	}
}

func (c *Check) notifyChanged() {
	if c.o.Changed != nil {
		c.o.Changed()
	}
}

// recheckEndpoints makes the pools probe the endpoints of each node that has stopped or started. While a node is withheld, no client's
// connection would show that.
func (c *Check) recheckEndpoints(before, now *Result) {
	for _, n := range now.Nodes {
		was, _ := before.node(n.Name)
		isDown := n.Verdict == Down
		wasDown := was.Verdict == Down
		if isDown != wasDown {
			c.recheck(n.Name)
		}
	}
}

func (c *Check) recheck(node string) {
	for _, p := range c.pools() {
		p.Recheck(func(e balancer.Endpoint) bool { return nameOf(e.Node, e.Addr) == node })
	}
}

// login returns how the check connects now, without subscriptions.
func (c *Check) login() (probe.Login, topics) {
	c.mu.Lock()
	defer c.mu.Unlock()
	account := c.config.Account
	return probe.Login{
		Dialer:    c.config.Dialer,
		Gate:      c.config.Gate,
		WebSocket: account.WebSocket,
		ClientID:  c.o.ClientID + "-" + probe.RandomName(),
		Username:  account.Username,
		Password:  account.Password,
	}, c.topics()
}

// loggedIn tells the pools that an address has accepted the check's login. They may report a change, so c.mu is not held meanwhile.
func (c *Check) loggedIn(address string) {
	c.mu.Lock()
	pools := c.pools()
	c.mu.Unlock()
	for _, p := range pools {
		p.NoteLogin(address)
	}
}

// opened is called when a link has a new connection. It tests the node at once, so that the node does not wait another round for its clients.
func (c *Check) opened(l *link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasDropped(l) {
		return
	}
	l.subscribe(c.topics()) // Nodes may have appeared during its login.
	c.publish(l)
}

// lost is called at the end of a connection on which the node has heard itself. It withholds the node at once, because its clients are
// reconnecting now, and the node may come back without its cluster.
func (c *Check) lost(l *link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasDropped(l) {
		return
	}
	c.judge.restarted(l.node)
	c.apply()
	c.recheck(l.node) // Probes that began only at the end of the round could miss a quick restart.
}
