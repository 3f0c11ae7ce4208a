package exhook

import (
	"log/slog"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// load is the state of one node's OnProviderLoaded on one connection to a provider.
type load struct {
	state    loadState
	attempts int
	retryAt  time.Time // if it failed
	problem  string
}

type loadState uint8

const (
	notAsked loadState = iota
	asked              // in flight
	failed             // will be repeated
	answered           // or the provider does not implement the version, and so wants no hooks
)

// loading is an OnProviderLoaded of EMQX without a response yet.
type loading struct {
	node   *node
	waited bool // waitTime has passed
}

// loadState returns the state of a node's OnProviderLoaded. For an unknown node it is that of all nodes together.
func (p *provider) loadState(n *node) loadState {
	switch {
	case n != nil && n.slot >= 0 && n.unloadedAt.IsZero():
		return p.loads[n.slot].state
	case p.nodesLoaded:
		return answered
	}
	return asked
}

// loadedCalled handles OnProviderLoaded of EMQX: it goes to every provider.
func (u *Upstream) loadedCalled(c *call) {
	request := slices.Clone(c.rpc.Message())
	b, ok := hook.ParseLoaded(request)
	if !ok {
		c.rpc.Fail(codes.InvalidArgument, "the request is not a valid OnProviderLoaded request")
		return
	}
	for v := hook.V1; v <= hook.V3; v++ { // the node may have been upgraded
		if old := u.nodes.byName[v][b.Node]; old != nil && v != c.method.Version && old.broker.Cluster == b.Cluster {
			u.dropNode(old)
		}
	}
	if u.nodes.byName[c.method.Version][b.Node] == nil {
		u.dropSilentNode()
	}
	n := u.addNode(c.method.Version, b, request)
	n.calls.Add(1)
	n.lastCall, n.source = u.ticks, c.rpc.Source()
	u.logEvent(slog.LevelInfo, "an EMQX node is loading its hooks", "node", b.Node, "version", b.Version, "protocol", c.method.Version.String())
	c.loading = &loading{node: n}
	n.asking = c
	u.loading = append(u.loading, c)
	wait := waitTime
	if left, ok := c.rpc.TimeLeft(); ok {
		wait = min(wait, left/2)
	}
	c.rpc.SetTimer(max(wait, time.Millisecond))
	u.stateChanged = true
	u.loadNode(n)
	u.checkLoading()
}

// loadNode sends a node's OnProviderLoaded to all connected providers.
func (u *Upstream) loadNode(n *node) {
	for _, p := range u.providers {
		if p.ready && p.loads[n.slot].state != asked {
			u.load(p, n)
		}
	}
}

// loadAll sends a provider each OnProviderLoaded that it has not responded to.
func (u *Upstream) loadAll(p *provider, now time.Time) {
	u.sendUnloads(p, now)
	loaded := true
	for _, n := range u.nodes.all {
		s := &p.loads[n.slot]
		if n.unloadedAt.IsZero() && (s.state == notAsked || s.state == failed && !now.Before(s.retryAt)) {
			u.load(p, n)
		}
		loaded = loaded && (s.state > asked || !n.unloadedAt.IsZero())
	}
	p.nodesLoaded = p.nodesLoaded || loaded
}

// reloadAll sends every OnProviderLoaded again.
func (u *Upstream) reloadAll() {
	for _, p := range u.providers {
		clear(p.loads)
		if p.nodesLoaded = false; p.ready {
			u.loadAll(p, time.Now())
		}
	}
	u.mergeRegistrations()
}

// loadedAs returns the version in which providers get OnProviderLoaded.
func (u *Upstream) loadedAs(v hook.Version) hook.Version {
	return u.rules.versionFor(hook.Method{Version: v, Hook: hook.ProviderLoaded})
}

func (u *Upstream) load(p *provider, n *node) {
	s, conn := &p.loads[n.slot], p.conn
	if conn == nil || p.unloads[n.broker.Node] != nil { // the end of the unload calls loadAll
		return
	}
	as := u.loadedAs(n.version)
	err := conn.Call(grpcrelay.OwnCall{
		Header: u.headers[as], Path: hook.Method{Version: as, Hook: hook.ProviderLoaded}.Path(),
		Message: n.request, Timeout: loadTimeout,
		Done: func(r grpcrelay.Response) {
			p.releaseUnload(n)
			if p.conn == conn && n.slot >= 0 {
				u.loadAnswered(p, n, as, r)
			}
		},
	})
	if err == nil {
		s.state = asked
	}
}

// loadAnswered handles a provider's response to OnProviderLoaded.
func (u *Upstream) loadAnswered(p *provider, n *node, as hook.Version, r grpcrelay.Response) {
	s := &p.loads[n.slot]
	var specs []hook.Spec
	var err error
	if r.Code == codes.OK {
		if specs, err = hook.DecodeLoaded(r.Message); err != nil {
			r.Code, r.Text = codes.Internal, err.Error()
		}
	}
	switch r.Code {
	case codes.OK:
		*s = load{state: answered}
		u.registered(p, as, n.broker.Complete(specs, p.specs[as]), true)
	case codes.Unimplemented:
		*s = load{state: answered, problem: "it does not serve " + as.String()}
		u.logEvent(slog.LevelWarn, "a hook server does not support the ExHook protocol version of an EMQX node", "endpoint", p.addr, "protocol", as.String(), "node", n.broker.Node)
		u.registered(p, as, nil, false)
	default:
		const first, longest = 500 * time.Millisecond, 30 * time.Second
		pause := min(first<<min(s.attempts, 10), longest)
		*s = load{state: failed, attempts: s.attempts + 1, retryAt: time.Now().Add(pause)}
		s.problem = "OnProviderLoaded: " + failure{r.Code, r.Text}.Error()
		if s.attempts == 1 {
			u.logEvent(slog.LevelWarn, "OnProviderLoaded failed on a hook server",
				"endpoint", p.addr, "node", n.broker.Node, "code", r.Code.String(), "reason", printable(r.Text))
		}
	}
	u.loadAll(p, time.Now())
	u.checkLoading()
	u.tryWaiting = true
}

// registered records which hooks a provider registered.
func (u *Upstream) registered(p *provider, as hook.Version, specs []hook.Spec, serves bool) {
	if p.interests[as] != nil && p.serves[as] == serves && slices.EqualFunc(p.specs[as], specs, sameSpec) {
		return
	}
	p.interests[as], p.specs[as], p.serves[as] = hook.NewInterest(as, specs), specs, serves
	_, warnings := hook.Merge(as, []hook.Answer{{Provider: p.addr, Specs: specs}})
	for _, r := range warnings {
		u.logEvent(slog.LevelWarn, "a hook server registered an invalid hook", "endpoint", r.Provider, "hook", r.Hook, "reason", r.Text)
	}
	u.mergeRegistrations()
}

func sameSpec(a, b hook.Spec) bool { return a.Name == b.Name && slices.Equal(a.Topics, b.Topics) }

// checkLoading responds to each OnProviderLoaded of EMQX that need not wait any longer.
func (u *Upstream) checkLoading() {
	for _, c := range slices.Clone(u.loading) {
		if u.settled(c.loading) {
			u.answerLoading(c, false)
		}
	}
}

// settled reports whether every provider that may respond soon has. Others are waited for until waitTime has passed.
func (u *Upstream) settled(o *loading) bool {
	if len(u.providers) == 0 {
		return o.waited // endpoints may be discovered soon
	}
	for _, p := range u.providers {
		switch {
		case p.ready && p.loadState(o.node) > asked:
		case o.waited, !p.ready && p.reconnecting(waitTime) == unavailable:
		default:
			return false
		}
	}
	return true
}

func (u *Upstream) loadingTimerExpired(c *call) {
	c.loading.waited = true
	u.answerLoading(c, false)
}

// answerLoading responds to EMQX. If no hooks are known it waits on, unless this is the last moment.
func (u *Upstream) answerLoading(c *call, last bool) {
	o := c.loading
	specs, ok := u.loadedResponse(o.node.version)
	switch {
	case ok:
		u.nodeAnswered(o.node, specs)
		c.rpc.Reply(hook.AppendLoaded(nil, o.node.sent))
	case last:
		c.text = noAnswer
		if as := u.loadedAs(o.node.version); u.registrations[as].unserved {
			c.text = "no provider serves " + as.String() + ": see exhook.call_as"
		}
		c.rpc.Fail(codes.Unavailable, c.text)
	}
}

// removeLoading is called when the call has ended.
func (u *Upstream) removeLoading(c *call) {
	u.loading = slices.DeleteFunc(u.loading, func(other *call) bool { return other == c })
}
