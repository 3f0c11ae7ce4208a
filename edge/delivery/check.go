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
	Changed  func()               // Called when nodes are withheld, restored, to be emptied or unreachable. It may be nil; it must not block.
	Log      *slog.Logger
}

// Config is what a reload can change.
type Config struct {
	Account
	Dialer dial.Dialer
	Gate   *probe.Gate // Limits the failed logins of [Check.Once]. It is nil for a check that keeps running.
	Policy Policy
	// Known returns the endpoints of the upstream, including those that are down or not ready.
	Known func() []balancer.Endpoint
	// Pool is the pool of the upstream. Followers are the pools of MQTT upstreams without a check of their own. A withheld node is withheld
	// in all of them, but a node that the check does not know yet is withheld only in Pool.
	Pool      *balancer.Pool
	Followers []*balancer.Pool
}

// Account is the check's MQTT login and topic. When the Account changes, the check reconnects to all nodes.
type Account struct {
	Username, Password string
	Topic              string // The first levels of the topics.
	WebSocket          bool
}

// Check is the delivery check of an upstream: it finds nodes that are cut off from their cluster. It keeps a link (an MQTT connection) to
// each node, publishes test messages once per round, and records on which links they arrive. It withholds failing nodes from new clients
// by setting a [balancer.Exclusion] on the pools. It is safe for concurrent use.
type Check struct {
	o      Options
	name   string // The level of the topics that keeps the messages of different checks apart.
	result atomic.Pointer[Result]
	logins atomic.Uint64 // Counts the links' logins, to number each [Connection].

	mu               sync.Mutex
	config           Config
	connectionSeries string // A random id. It changes with the account, so that reconnecting is not mistaken for a node's restart.
	nodes            []node
	links            map[string]*link
	linkByIndex      []*link // The same links, by link.index. A free index holds nil.
	rounds           rounds
	judge            judge
}

// New returns a check that needs [Check.Configure] before it can run.
func New(o Options) *Check {
	o.Interval = cmp.Or(o.Interval, time.Second)
	c := &Check{
		o: o, name: probe.RandomName(), connectionSeries: probe.RandomName(),
		links: make(map[string]*link), judge: judge{nodes: make(map[string]*Judgement)},
	}
	for name, j := range o.Before {
		c.judge.nodes[name] = &j
	}
	c.result.Store(new(Result))
	return c
}

// Configure replaces the configuration, and updates the pools' exclusions before it returns. Verdicts are kept, and so are connections
// unless the account has changed.
func (c *Check) Configure(config Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.config.Followers {
		if !slices.Contains(config.Followers, p) {
			c.liftExclusion(p)
		}
	}
	if config.Account != c.config.Account {
		c.dropLinks(func(*link) bool { return true })
		c.connectionSeries = probe.RandomName()
	}
	c.config = config
	c.refreshNodes()
	c.applyVerdicts()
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
		c.liftExclusion(p)
	}
}

func (c *Check) liftExclusion(p *balancer.Pool) { p.Exclude(c.exclusionOwner(), balancer.Exclusion{}) }

// Result returns the latest result.
func (c *Check) Result() *Result { return c.result.Load() }

// Problem returns what an operator has to attend to, or nil.
func (c *Check) Problem() error { return c.Result().problem() }

// Judgements returns each node's verdict and history, for [Options].Before of the next process.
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
	c.refreshNodes()
	seen := make(map[string]observation)
	for _, n := range c.nodes {
		seen[n.name] = observation{}
		if l := c.links[n.name]; l != nil {
			seen[n.name] = l.takeObservation(c.linkByIndex)
		}
	}
	c.rounds.end(seen)
	c.judge.updateVerdicts(&c.rounds, seen)
	c.applyVerdicts()
}

// The methods from here to probeNode need c.mu.

// refreshNodes updates the nodes from the endpoints of the upstream. It drops the link to a node that is gone or has a new address. A new
// address counts as a restart.
func (c *Check) refreshNodes() {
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
			c.judge.markRestarted(l.node)
		}
		return !known || hasNewAddress
	})
}

// publish sends the test messages of a round. If hub is nil, every node publishes to all. Otherwise only the hub does, and the others
// publish to the hub, which saves messages in a large cluster; see [rounds].
func (c *Check) publish(hub *link) {
	t := c.topics()
	for _, l := range c.links {
		if hub == nil || l == hub {
			l.publish(t.toAll(l.index))
		} else {
			l.publish(t.toOne(l.index, hub.index))
		}
	}
}

// startLink connects to a node, and gives the link the first free index. If that index is new, the other links subscribe to its topics.
func (c *Check) startLink(ctx context.Context, links *sync.WaitGroup, n node) {
	if !slices.Contains(c.linkByIndex, nil) {
		c.linkByIndex = append(c.linkByIndex, nil)
		for _, other := range c.links {
			other.subscribe(c.topics())
		}
	}
	l := &link{node: n.name, addresses: n.addresses, index: slices.Index(c.linkByIndex, nil), minPause: c.o.Interval / 2, check: c}
	ctx, l.stop = context.WithCancel(ctx)
	c.links[n.name] = l
	c.linkByIndex[l.index] = l
	links.Go(func() { l.run(ctx) })
}

func (c *Check) dropLinks(drop func(*link) bool) {
	for name, l := range c.links {
		if drop(l) {
			l.stop()
			delete(c.links, name)
			c.linkByIndex[l.index] = nil
		}
	}
}

// hasDropped reports whether dropLinks has removed l. The link's goroutine may still be running.
func (c *Check) hasDropped(l *link) bool { return c.links[l.node] != l }

func (c *Check) topics() topics {
	return topics{prefix: c.config.Topic + "/" + c.name + "/", links: len(c.linkByIndex)}
}

func (c *Check) exclusionOwner() string { return "delivery " + c.o.Upstream }

func (c *Check) pools() []*balancer.Pool {
	return append([]*balancer.Pool{c.config.Pool}, c.config.Followers...)
}

// applyVerdicts stores a new [Result], and updates the pools' exclusions from it.
func (c *Check) applyVerdicts() {
	r := newResult(c.o.Upstream, &c.config, c.nodes, c.judge.nodes)
	before := c.result.Swap(r)
	c.config.Pool.Exclude(c.exclusionOwner(), balancer.Exclusion{Reason: r.reasonInCheckedPool})
	for _, p := range c.config.Followers {
		p.Exclude(c.exclusionOwner(), balancer.Exclusion{Reason: r.reasonIfWithheld})
	}
	c.probeStoppedOrStarted(before, r)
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

// probeStoppedOrStarted makes the pools probe the endpoints of each node that has stopped or started. While a node is withheld, no client's
// connection would show that.
func (c *Check) probeStoppedOrStarted(before, now *Result) {
	for _, n := range now.Nodes {
		was, _ := before.node(n.Name)
		isDown := n.Verdict == Down
		wasDown := was.Verdict == Down
		if isDown != wasDown {
			c.probeNode(n.Name)
		}
	}
}

func (c *Check) probeNode(node string) {
	for _, p := range c.pools() {
		p.Recheck(func(e balancer.Endpoint) bool { return nameOf(e.Node, e.Addr) == node })
	}
}

// The remaining methods lock c.mu themselves.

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

// onLogin tells the pools that an address has accepted the check's login. A pool may then call its OnChange callback, which expects that
// no lock is held.
func (c *Check) onLogin(address string) {
	c.mu.Lock()
	pools := c.pools()
	c.mu.Unlock()
	for _, p := range pools {
		p.NoteLogin(address)
	}
}

// onConnected tests a link's new connection at once, so that the node does not wait another round for its clients.
func (c *Check) onConnected(l *link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasDropped(l) {
		return
	}
	l.subscribe(c.topics()) // Nodes may have appeared during its login.
	c.publish(l)            // With l as the hub, messages go both ways between l and every other link.
}

// onConnectionLost treats the end of a working connection as a restart. (One that never received its own test message is just a failed
// attempt.) It withholds the node at once, because the node's clients are reconnecting now, and the node may come back without its cluster.
func (c *Check) onConnectionLost(l *link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasDropped(l) {
		return
	}
	c.judge.markRestarted(l.node)
	c.applyVerdicts()
	c.probeNode(l.node) // Probes that began only at the end of the round could miss a quick restart.
}
