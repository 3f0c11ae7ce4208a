package exhook

import (
	"log/slog"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// loader tells providers about EMQX nodes: it sends them each OnProviderLoaded and OnProviderUnloaded, and responds to those of EMQX.
// It belongs to the loop.
type loader struct {
	rules     *rules
	log       *eventLog
	nodes     *nodeRegistry
	hooks     *hookTable
	providers *providerSet

	loading map[*grpcrelay.Call]*loading
}

// loading is an OnProviderLoaded of EMQX in progress.
type loading struct {
	node    *node
	waited  bool   // waitTime has passed
	problem string // why it has failed
}

// load is the state of one node's OnProviderLoaded on one connection to a provider.
type load struct {
	state    loadState
	attempts int
	retryAt  time.Time // if it failed
	problem  string
	denied   bool // The latest attempt got UNIMPLEMENTED in every version that was offered.
}

type loadState uint8

const (
	notAsked loadState = iota
	asked              // in flight
	failed             // will be repeated
	answered
)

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

// denies reports whether the provider has responded that it has no version for a node's calls.
func (p *provider) denies(n *node) bool { return n.slot >= 0 && p.loads[n.slot].denied }

// allDeny reports whether there are providers, and none has a version for a node's calls.
func (s *providerSet) allDeny(n *node) bool {
	return len(s.all) > 0 && !slices.ContainsFunc(s.all, func(p *provider) bool { return !p.denies(n) })
}

// loadedCalled handles OnProviderLoaded of EMQX: it goes to every provider.
func (l *loader) loadedCalled(rpc *grpcrelay.Call, v hook.Version) {
	request := slices.Clone(rpc.Message())
	b, ok := hook.ParseLoaded(request)
	if !ok {
		rpc.Fail(codes.InvalidArgument, "the request is not a valid OnProviderLoaded request")
		return
	}
	n := l.nodes.loading(rpc, v, b, request)
	l.loading[rpc] = &loading{node: n}
	wait := waitTime
	if left, ok := rpc.TimeLeft(); ok {
		wait = min(wait, left/2)
	}
	rpc.SetTimer(max(wait, time.Millisecond))
	l.loadNode(n)
	l.checkLoading()
}

// restoreNode applies what the state file or the previous process knew of a node.
func (l *loader) restoreNode(saved hook.Loaded) {
	if n := l.nodes.restore(saved); n != nil {
		l.loadNode(n)
	}
}

// loadNode sends a node's OnProviderLoaded to all connected providers.
func (l *loader) loadNode(n *node) {
	for _, p := range l.providers.all {
		if p.ready && p.loads[n.slot].state != asked {
			l.load(p, n)
		}
	}
}

// loadAll sends a provider each OnProviderLoaded that it has not responded to.
func (l *loader) loadAll(p *provider, now time.Time) {
	l.sendUnloads(p, now)
	loaded := true
	for _, n := range l.nodes.all {
		s := &p.loads[n.slot]
		if n.unloadedAt.IsZero() && (s.state == notAsked || s.state == failed && !now.Before(s.retryAt)) {
			l.load(p, n)
		}
		loaded = loaded && (s.state > asked || !n.unloadedAt.IsZero())
	}
	p.nodesLoaded = p.nodesLoaded || loaded
}

// reloadAll sends every OnProviderLoaded again.
func (l *loader) reloadAll() {
	for _, p := range l.providers.all {
		clear(p.loads)
		if p.nodesLoaded = false; p.ready {
			l.loadAll(p, time.Now())
		}
	}
	l.hooks.merge(l.providers.all)
}

func (l *loader) load(p *provider, n *node) {
	if p.conn == nil || p.unloads[n.broker.Node] != nil { // the end of the unload calls loadAll
		return
	}
	if err := l.negotiate(p, n, l.rules.loadedAs(n.version)); err == nil {
		p.loads[n.slot].state = asked
	}
}

// call sends a provider the OnProviderLoaded or OnProviderUnloaded of a node.
func (l *loader) call(p *provider, n *node, h hook.Hook, request []byte, done func(grpcrelay.Response)) error {
	return l.callIn(p, hook.Method{Version: p.versions.calledAs(l.rules.loadedAs(n.version)), Hook: h}, request, done)
}

// callIn is like call, but does not use the negotiated version.
func (l *loader) callIn(p *provider, m hook.Method, request []byte, done func(grpcrelay.Response)) error {
	calls := l.rules.Calls
	return p.conn.Call(grpcrelay.OwnCall{
		Header: l.rules.ownHeader, Path: m.Path(), Message: request, Timeout: loadTimeout,
		Done: func(r grpcrelay.Response) {
			r.Text = calls.Redact(r.Text)
			done(r)
		},
	})
}

// loadAnswered handles a provider's response to OnProviderLoaded.
func (l *loader) loadAnswered(p *provider, n *node, offered hook.Version, r grpcrelay.Response) {
	as := l.rules.loadedAs(n.version)
	var specs []hook.Spec
	var err error
	if r.Code == codes.OK {
		if specs, err = hook.DecodeLoaded(r.Message); err != nil {
			r.Code, r.Text = codes.Internal, err.Error()
		}
	}
	if r.Code == codes.OK {
		p.loads[n.slot] = load{state: answered}
		l.recordVersion(p, as, offered)
		l.registered(p, as, n.broker.Complete(specs, p.specs[as]))
	} else {
		l.loadFailed(p, n, r)
	}
	l.loadAll(p, time.Now())
	l.checkLoading()
	l.providers.wake()
}

// loadFailed schedules the next attempt. UNIMPLEMENTED is a failure like any other, because a proxy responds with it while it has no route
// to the provider. Concluding that the provider wants no hooks would let clients in unchecked.
func (l *loader) loadFailed(p *provider, n *node, r grpcrelay.Response) {
	const first, longest = 500 * time.Millisecond, 30 * time.Second
	s := &p.loads[n.slot]
	wasDenied := s.denied
	pause := min(first<<min(s.attempts, 10), longest)
	*s = load{state: failed, attempts: s.attempts + 1, retryAt: time.Now().Add(pause), denied: r.Code == codes.Unimplemented}
	if s.denied {
		protocol := l.rules.loadedAs(n.version).String()
		s.problem = "it does not serve " + protocol + "; see exhook.call_as"
		if !wasDenied {
			l.log.add(slog.LevelWarn, "a hook server does not support the ExHook protocol version of an EMQX node",
				"endpoint", p.addr, "protocol", protocol, "node", n.broker.Node)
		}
		return
	}
	s.problem = "OnProviderLoaded: " + failure{r.Code, r.Text}.Error()
	if s.attempts == 1 {
		l.log.add(slog.LevelWarn, "OnProviderLoaded failed on a hook server",
			"endpoint", p.addr, "node", n.broker.Node, "code", r.Code.String(), "reason", printable(r.Text))
	}
}

// registered records which hooks a provider registered.
func (l *loader) registered(p *provider, as hook.Version, specs []hook.Spec) {
	if p.serves(as) && slices.EqualFunc(p.specs[as], specs, sameSpec) {
		return
	}
	p.interests[as], p.specs[as] = hook.NewInterest(p.versions.calledAs(as), specs), specs
	_, warnings := hook.Merge(p.versions.calledAs(as), []hook.Answer{{Provider: p.addr, Specs: specs}})
	for _, r := range warnings {
		l.log.add(slog.LevelWarn, "a hook server registered an invalid hook", "endpoint", r.Provider, "hook", r.Hook, "reason", r.Text)
	}
	l.hooks.merge(l.providers.all)
}

func sameSpec(a, b hook.Spec) bool { return a.Name == b.Name && slices.Equal(a.Topics, b.Topics) }

// checkLoading responds to each OnProviderLoaded of EMQX that need not wait any longer.
func (l *loader) checkLoading() {
	for rpc, o := range l.loading {
		if l.settled(o) {
			l.answerLoading(rpc, false)
		}
	}
}

// settled reports whether every provider that may respond soon has. Others are waited for until waitTime has passed.
func (l *loader) settled(o *loading) bool {
	if len(l.providers.all) == 0 {
		return o.waited // endpoints may be discovered soon
	}
	for _, p := range l.providers.all {
		switch {
		case p.ready && p.loadState(o.node) > asked:
		case o.waited, !p.ready && p.reconnecting(waitTime) == unavailable:
		default:
			return false
		}
	}
	return true
}

func (l *loader) timerExpired(rpc *grpcrelay.Call) {
	l.loading[rpc].waited = true
	l.answerLoading(rpc, false)
}

// answerLoading responds to EMQX. If no hooks are known it waits on, unless this is the last moment.
func (l *loader) answerLoading(rpc *grpcrelay.Call, last bool) {
	o := l.loading[rpc]
	if last || !slices.ContainsFunc(l.providers.all, func(p *provider) bool { return p.ready }) {
		l.hooks.assumeCompatibleHooks(o.node.version)
	}
	specs, ok := l.hooks.loadedResponse(o.node.version)
	switch {
	case ok:
		l.hooks.nodeAnswered(o.node, specs, l.providers.all)
		rpc.Reply(hook.AppendLoaded(nil, o.node.sent))
	case last:
		o.problem = noAnswer
		if l.providers.allDeny(o.node) {
			o.problem = "no provider serves " + l.rules.loadedAs(o.node.version).String() + ": see exhook.call_as"
		}
		rpc.Fail(codes.Unavailable, o.problem)
	}
}

// loadedEnded is called at the end of each OnProviderLoaded of EMQX, even an invalid one.
func (l *loader) loadedEnded(rpc *grpcrelay.Call, e grpcrelay.End) {
	if o := l.loading[rpc]; o != nil {
		delete(l.loading, rpc)
		l.nodes.loadEnded(o.node, rpc, e, o.problem)
	}
}
