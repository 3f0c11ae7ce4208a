package exhook

import (
	"log/slog"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// loader handles OnProviderLoaded, with which an EMQX node asks which hooks to call, and OnProviderUnloaded. It sends these calls to every
// provider (hook server), and responds to EMQX itself. It belongs to the event loop.
type loader struct {
	rules     *rules
	log       *eventLog
	nodes     *nodeRegistry
	hooks     *hookTable
	providers *providerSet

	pending map[*grpcrelay.Call]*pendingLoad
}

// pendingLoad is an OnProviderLoaded from EMQX that has not ended yet.
type pendingLoad struct {
	node     *node
	waitOver bool   // The wait for slow providers, at most shortWait, is over.
	problem  string // Why the call has failed, or "".
}

// load is the state of one node's OnProviderLoaded on one connection to a provider.
type load struct {
	state        loadState
	attempts     int // Failed attempts in a row.
	retryAt      time.Time
	problem      string
	lacksVersion bool // The latest attempt got UNIMPLEMENTED in every version that was offered.
}

// loadState is ordered: the states after loadInFlight have a result.
type loadState uint8

const (
	loadNotSent loadState = iota
	loadInFlight
	loadFailed // will be retried
	loadSucceeded
)

// loadState returns the state of a node's OnProviderLoaded at the provider. No such call is made for a node that is unknown or has
// unloaded its hooks. For that node, the result is loadSucceeded once the calls for all other nodes have ended.
func (p *provider) loadState(n *node) loadState {
	switch {
	case n != nil && n.slot >= 0 && n.unloadedAt.IsZero():
		return p.loads[n.slot].state
	case p.nodesLoaded:
		return loadSucceeded
	}
	return loadInFlight
}

// lacksVersionOf reports whether the provider has answered a node's OnProviderLoaded with UNIMPLEMENTED.
func (p *provider) lacksVersionOf(n *node) bool { return n.slot >= 0 && p.loads[n.slot].lacksVersion }

// allLackVersionOf reports whether there are providers, and lacksVersionOf is true for each.
func (s *providerSet) allLackVersionOf(n *node) bool {
	return len(s.all) > 0 && !slices.ContainsFunc(s.all, func(p *provider) bool { return !p.lacksVersionOf(n) })
}

// handleProviderLoaded sends EMQX's OnProviderLoaded to every provider. answerLoad responds to EMQX later.
func (l *loader) handleProviderLoaded(rpc *grpcrelay.Call, v hook.Version) {
	request := slices.Clone(rpc.Message())
	b, ok := hook.ParseLoaded(request)
	if !ok {
		rpc.Fail(codes.InvalidArgument, "the request is not a valid OnProviderLoaded request")
		return
	}
	n := l.nodes.addLoading(rpc, v, b, request)
	l.pending[rpc] = &pendingLoad{node: n}
	wait := shortWait
	if left, ok := rpc.TimeLeft(); ok {
		wait = min(wait, left/2)
	}
	rpc.SetTimer(max(wait, time.Millisecond))
	l.loadNode(n)
	l.answerReadyLoads()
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
		if p.ready && p.loads[n.slot].state != loadInFlight {
			l.sendLoad(p, n)
		}
	}
}

// loadAll sends a provider each node's OnProviderLoaded that is unsent or due for a retry.
func (l *loader) loadAll(p *provider, now time.Time) {
	l.sendUnloads(p, now)
	loaded := true
	for _, n := range l.nodes.all {
		entry := &p.loads[n.slot]
		if n.unloadedAt.IsZero() && (entry.state == loadNotSent || entry.state == loadFailed && !now.Before(entry.retryAt)) {
			l.sendLoad(p, n)
		}
		loaded = loaded && (entry.state > loadInFlight || !n.unloadedAt.IsZero())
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

func (l *loader) sendLoad(p *provider, n *node) {
	if p.conn == nil || p.unloads[n.broker.Node] != nil { // OnProviderUnloaded goes first. Its response triggers loadAll.
		return
	}
	if err := l.negotiate(p, n, l.rules.loadedAs(n.version)); err == nil {
		p.loads[n.slot].state = loadInFlight
	}
}

// call sends a provider the OnProviderLoaded or OnProviderUnloaded of a node, in the ExHook version that was negotiated with it.
func (l *loader) call(p *provider, n *node, h hook.Hook, request []byte, done func(grpcrelay.Response)) error {
	return l.callIn(p, hook.Method{Version: p.versions.calledAs(l.rules.loadedAs(n.version)), Hook: h}, request, done)
}

// callIn is like call, but in the version of m.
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

// handleLoadResponse handles a provider's response to OnProviderLoaded, which was sent in the offered version.
func (l *loader) handleLoadResponse(p *provider, n *node, offered hook.Version, r grpcrelay.Response) {
	version := l.rules.loadedAs(n.version)
	var specs []hook.Spec
	var err error
	if r.Code == codes.OK {
		if specs, err = hook.DecodeLoaded(r.Message); err != nil {
			r.Code, r.Text = codes.Internal, err.Error()
		}
	}
	if r.Code == codes.OK {
		p.loads[n.slot] = load{state: loadSucceeded}
		l.recordVersion(p, version, offered)
		l.recordHooks(p, version, n.broker.Complete(specs, p.specs[version]))
	} else {
		l.handleLoadFailure(p, n, r)
	}
	l.loadAll(p, time.Now())
	l.answerReadyLoads()
	l.providers.wake()
}

// handleLoadFailure schedules a retry. It retries even after UNIMPLEMENTED, which may come from a proxy that has no route to the provider
// at the moment. If that status were taken to mean "no hooks", EMQX would admit clients unchecked.
func (l *loader) handleLoadFailure(p *provider, n *node, r grpcrelay.Response) {
	const first, longest = 500 * time.Millisecond, 30 * time.Second
	entry := &p.loads[n.slot]
	lackedVersion := entry.lacksVersion
	backoff := min(first<<min(entry.attempts, 10), longest)
	*entry = load{state: loadFailed, attempts: entry.attempts + 1, retryAt: time.Now().Add(backoff), lacksVersion: r.Code == codes.Unimplemented}
	if entry.lacksVersion {
		protocol := l.rules.loadedAs(n.version).String()
		entry.problem = "it does not serve " + protocol + "; see exhook.call_as"
		if !lackedVersion {
			l.log.add(slog.LevelWarn, "a hook server does not support the ExHook protocol version of an EMQX node",
				"endpoint", p.addr, "protocol", protocol, "node", n.broker.Node)
		}
		return
	}
	entry.problem = "OnProviderLoaded: " + failure{r.Code, r.Text}.Error()
	if entry.attempts == 1 {
		l.log.add(slog.LevelWarn, "OnProviderLoaded failed on a hook server",
			"endpoint", p.addr, "node", n.broker.Node, "code", r.Code.String(), "reason", printable(r.Text))
	}
}

// recordHooks records which hooks a provider has registered for a version.
func (l *loader) recordHooks(p *provider, version hook.Version, specs []hook.Spec) {
	if p.serves(version) && slices.EqualFunc(p.specs[version], specs, sameSpec) {
		return
	}
	p.interests[version], p.specs[version] = hook.NewInterest(p.versions.calledAs(version), specs), specs
	_, warnings := hook.Merge(p.versions.calledAs(version), []hook.Answer{{Provider: p.addr, Specs: specs}})
	for _, w := range warnings {
		l.log.add(slog.LevelWarn, "a hook server registered an invalid hook", "endpoint", w.Provider, "hook", w.Hook, "reason", w.Text)
	}
	l.hooks.merge(l.providers.all)
}

func sameSpec(a, b hook.Spec) bool { return a.Name == b.Name && slices.Equal(a.Topics, b.Topics) }

// answerReadyLoads responds to each OnProviderLoaded of EMQX that need not wait any longer.
func (l *loader) answerReadyLoads() {
	for rpc, pending := range l.pending {
		if l.doneWaiting(pending) {
			l.answerLoad(rpc, false)
		}
	}
}

// doneWaiting reports whether EMQX can be answered: the wait is over, or every provider has responded or has been disconnected for more
// than shortWait.
func (l *loader) doneWaiting(pending *pendingLoad) bool {
	if len(l.providers.all) == 0 {
		return pending.waitOver // endpoints may be discovered soon
	}
	for _, p := range l.providers.all {
		switch {
		case p.ready && p.loadState(pending.node) > loadInFlight: // It has responded.
		case pending.waitOver, !p.ready && p.availabilityWhileUnready(shortWait) == unavailable: // Do not wait for it.
		default:
			return false
		}
	}
	return true
}

func (l *loader) timerExpired(rpc *grpcrelay.Call) {
	l.pending[rpc].waitOver = true
	l.answerLoad(rpc, false)
}

// answerLoad sends EMQX the list of hooks. If no hooks are known, the call keeps waiting, or fails if it is at its deadline.
func (l *loader) answerLoad(rpc *grpcrelay.Call, atDeadline bool) {
	pending := l.pending[rpc]
	if atDeadline || !slices.ContainsFunc(l.providers.all, func(p *provider) bool { return p.ready }) {
		l.hooks.assumeCompatibleHooks(pending.node.version)
	}
	specs, ok := l.hooks.loadedResponse(pending.node.version)
	switch {
	case ok:
		l.hooks.recordResponse(pending.node, specs, l.providers.all)
		rpc.Reply(hook.AppendLoaded(nil, pending.node.sentHooks))
	case atDeadline:
		pending.problem = noAnswer
		if l.providers.allLackVersionOf(pending.node) {
			pending.problem = "no provider serves " + l.rules.loadedAs(pending.node.version).String() + ": see exhook.call_as"
		}
		rpc.Fail(codes.Unavailable, pending.problem)
	}
}

// providerLoadedEnded is called at the end of each OnProviderLoaded from EMQX, even an invalid one.
func (l *loader) providerLoadedEnded(rpc *grpcrelay.Call, e grpcrelay.End) {
	if pending := l.pending[rpc]; pending != nil {
		delete(l.pending, rpc)
		l.nodes.loadEnded(pending.node, rpc, e, pending.problem)
	}
}
