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
// provider (hook server), and responds to EMQX itself. It belongs to the event loop. Here, a "load" is one OnProviderLoaded call.
type loader struct {
	rules     *rules
	log       *eventLog
	nodes     *nodeRegistry
	hooks     *hookTable
	providers *providerSet

	pending map[*grpcrelay.Call]*incomingLoad
}

// incomingLoad is an OnProviderLoaded from EMQX that has not ended yet.
type incomingLoad struct {
	node     *node
	waitOver bool   // The wait for slow providers, at most shortWait, is over.
	problem  string // Why the call has failed, or "".
}

// outgoingLoad is the state of one node's OnProviderLoaded at a provider, since the provider's first connection was opened.
type outgoingLoad struct {
	state        loadState
	failures     int // In a row.
	retryAt      time.Time
	problem      string
	lacksVersion bool // The latest attempt got UNIMPLEMENTED in every version that was offered.
}

type loadState uint8

const (
	loadNotSent loadState = iota
	loadInFlight
	loadFailed // will be retried
	loadSucceeded
)

func (s loadState) hasResult() bool { return s > loadInFlight }

// loadState returns the state of a node's OnProviderLoaded at the provider. An unknown or unloaded node has no load of its own. It gets
// loadSucceeded once the other nodes' loads have ended, and loadInFlight until then.
func (p *provider) loadState(n *node) loadState {
	switch {
	case n.needsLoad():
		return p.hookLoads[n.slot].state
	case p.hookLoadsDone:
		return loadSucceeded
	}
	return loadInFlight
}

// lacksVersionOf reports whether the provider has answered a node's OnProviderLoaded with UNIMPLEMENTED.
func (p *provider) lacksVersionOf(n *node) bool {
	return !n.dropped() && p.hookLoads[n.slot].lacksVersion
}

// allLackVersionOf reports whether there are providers, and lacksVersionOf is true for each.
func (s *providerSet) allLackVersionOf(n *node) bool {
	return len(s.all) > 0 && !slices.ContainsFunc(s.all, func(p *provider) bool { return !p.lacksVersionOf(n) })
}

// handleProviderLoaded sends EMQX's OnProviderLoaded to every provider. answerLoad responds to EMQX later.
func (l *loader) handleProviderLoaded(rpc *grpcrelay.Call, v hook.Version) {
	request := slices.Clone(rpc.Message())
	broker, ok := hook.ParseLoaded(request)
	if !ok {
		rpc.Fail(codes.InvalidArgument, "the request is not a valid OnProviderLoaded request")
		return
	}
	n := l.nodes.addLoadingNode(rpc, v, broker, request)
	l.pending[rpc] = &incomingLoad{node: n}
	wait := shortWait
	if left, ok := rpc.TimeLeft(); ok {
		wait = min(wait, left/2)
	}
	rpc.SetTimer(max(wait, time.Millisecond))
	l.sendLoadToAll(n)
	l.answerReadyLoads()
}

// restoreNode applies what the state file or the previous process knew of a node.
func (l *loader) restoreNode(saved hook.Loaded) {
	if n := l.nodes.restore(saved); n != nil {
		l.sendLoadToAll(n)
	}
}

func (l *loader) sendLoadToAll(n *node) {
	for _, p := range l.providers.all {
		if p.ready && p.hookLoads[n.slot].state != loadInFlight {
			l.sendLoad(p, n)
		}
	}
}

// sendDueLoads sends a provider its pending unloads, and then each load that is unsent or due for a retry.
func (l *loader) sendDueLoads(p *provider, now time.Time) {
	l.sendUnloads(p, now)
	allDone := true
	for _, n := range l.nodes.all {
		entry := &p.hookLoads[n.slot]
		if !n.unloaded() && (entry.state == loadNotSent || entry.state == loadFailed && !now.Before(entry.retryAt)) {
			l.sendLoad(p, n)
		}
		allDone = allDone && (entry.state.hasResult() || n.unloaded())
	}
	p.hookLoadsDone = p.hookLoadsDone || allDone
}

// reloadAll sends every OnProviderLoaded again.
func (l *loader) reloadAll() {
	for _, p := range l.providers.all {
		clear(p.hookLoads)
		for conn := range p.connections {
			clear(conn.loads)
		}
		p.hookLoadsDone = false
		if p.ready {
			l.sendDueLoads(p, time.Now())
		}
	}
	l.hooks.merge(l.providers.all)
}

func (l *loader) sendLoad(p *provider, n *node) {
	if p.conn == nil || p.unloads[n.broker.Node] != nil { // OnProviderUnloaded goes first. Its response triggers sendDueLoads.
		return
	}
	if err := l.negotiate(p, n, l.rules.preferredVersion(n.version)); err == nil {
		p.hookLoads[n.slot].state = loadInFlight
	}
}

// call sends a provider the OnProviderLoaded or OnProviderUnloaded of a node, in the ExHook version that was negotiated with it.
func (l *loader) call(p *provider, n *node, h hook.Hook, request []byte, done func(grpcrelay.Response)) error {
	return l.callOn(l.providers.requestStream(p, nil), l.methodFor(p, n, h), request, done)
}

// methodFor returns a hook's method in the version that was negotiated with a provider for the calls of a node.
func (l *loader) methodFor(p *provider, n *node, h hook.Hook) hook.Method {
	return hook.Method{Version: p.versions.negotiatedFor(l.rules.preferredVersion(n.version)), Hook: h}
}

// callOn is like call, for a given connection and method. It fails if conn is nil, which means that no stream is free.
func (l *loader) callOn(conn *connection, m hook.Method, request []byte, done func(grpcrelay.Response)) error {
	if conn == nil {
		return grpcrelay.ErrNotReady
	}
	calls := l.rules.Calls
	err := conn.Call(grpcrelay.OwnCall{
		Header: l.rules.ownHeader, Path: m.Path(), Message: request, Timeout: loadTimeout,
		Done: func(r grpcrelay.Response) {
			conn.loaderCalls--
			r.Text = calls.Redact(r.Text)
			done(r)
		},
	})
	if err == nil {
		conn.loaderCalls++
	}
	return err
}

// handleLoadResponse handles a provider's response to OnProviderLoaded, which was sent in the offered version.
func (l *loader) handleLoadResponse(p *provider, n *node, offered hook.Version, r grpcrelay.Response) {
	preferred := l.rules.preferredVersion(n.version) // exhook.call_as, or else the node's version. Hooks are stored under it.
	var specs []hook.Spec
	var err error
	if r.Code == codes.OK {
		if specs, err = hook.DecodeLoaded(r.Message); err != nil {
			r.Code, r.Text = codes.Internal, err.Error()
		}
	}
	if r.Code == codes.OK {
		p.hookLoads[n.slot] = outgoingLoad{state: loadSucceeded}
		l.recordVersion(p, preferred, offered)
		specs = n.broker.Complete(specs, p.hookSpecs[preferred]) // The response for an old node must not remove newer nodes' hooks.
		l.recordHooks(p, preferred, specs)
		for conn := range p.connections {
			l.repeatLoads(p, conn)
		}
	} else {
		l.handleLoadFailure(p, n, r)
	}
	l.sendDueLoads(p, time.Now())
	l.answerReadyLoads()
	l.providers.wake()
}

// handleLoadFailure schedules a retry, even after UNIMPLEMENTED; see "Providers that fail" in doc.go.
func (l *loader) handleLoadFailure(p *provider, n *node, r grpcrelay.Response) {
	const first, longest = 500 * time.Millisecond, 30 * time.Second
	entry := &p.hookLoads[n.slot]
	lackedVersion := entry.lacksVersion
	backoff := min(first<<min(entry.failures, 10), longest)
	*entry = outgoingLoad{
		state: loadFailed, failures: entry.failures + 1, retryAt: time.Now().Add(backoff), lacksVersion: r.Code == codes.Unimplemented,
	}
	if entry.lacksVersion {
		protocol := l.rules.preferredVersion(n.version).String()
		entry.problem = "it does not serve " + protocol + "; see exhook.call_as"
		if !lackedVersion {
			l.log.add(slog.LevelWarn, "a hook server does not support the ExHook protocol version of an EMQX node",
				"endpoint", p.addr, "protocol", protocol, "node", n.broker.Node)
		}
		return
	}
	entry.problem = "OnProviderLoaded: " + failure{r.Code, r.Text}.Error()
	if entry.failures == 1 {
		l.log.add(slog.LevelWarn, "OnProviderLoaded failed on a hook server",
			"endpoint", p.addr, "node", n.broker.Node, "code", r.Code.String(), "reason", printable(r.Text))
	}
}

func (l *loader) recordHooks(p *provider, version hook.Version, specs []hook.Spec) {
	if p.hasRegisteredHooks(version) && slices.EqualFunc(p.hookSpecs[version], specs, sameSpec) {
		return
	}
	p.wantedHooks[version], p.hookSpecs[version] = hook.NewInterest(p.versions.negotiatedFor(version), specs), specs
	p.unknownHooks[version] = hook.Unknown(p.versions.negotiatedFor(version), specs)
	_, warnings := hook.Merge(p.versions.negotiatedFor(version), []hook.Answer{{Provider: p.addr, Specs: specs}})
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
			l.answerLoad(rpc, beforeDeadline)
		}
	}
}

// doneWaiting reports whether EMQX can be answered: the wait is over, or every provider has responded or has been disconnected for more
// than shortWait.
func (l *loader) doneWaiting(pending *incomingLoad) bool {
	if len(l.providers.all) == 0 {
		return pending.waitOver // endpoints may be discovered soon
	}
	for _, p := range l.providers.all {
		responded := p.ready && p.loadState(pending.node).hasResult()
		gone := !p.ready && !p.mayBeReadySoon(shortWait)
		if !responded && !gone && !pending.waitOver {
			return false
		}
	}
	return true
}

func (l *loader) stopWaitingForProviders(rpc *grpcrelay.Call) {
	l.pending[rpc].waitOver = true
	l.answerLoad(rpc, beforeDeadline)
}

const atDeadline, beforeDeadline = true, false // EMQX's deadline, for answerLoad.

// answerLoad sends EMQX the list of hooks. If no hooks are known, the call keeps waiting, or fails if it is at its deadline.
func (l *loader) answerLoad(rpc *grpcrelay.Call, deadlineReached bool) {
	pending := l.pending[rpc]
	noResponseExpected := deadlineReached || !slices.ContainsFunc(l.providers.all, func(p *provider) bool { return p.ready })
	if noResponseExpected {
		l.hooks.borrowHooksOfOtherVersion(pending.node.version)
	}
	specs, ok := l.hooks.hookListFor(pending.node.version)
	switch {
	case ok:
		l.hooks.recordResponse(pending.node, specs, l.providers.all)
		rpc.Reply(hook.AppendLoaded(nil, pending.node.sentHooks))
	case deadlineReached:
		pending.problem = noAnswer
		if l.providers.allLackVersionOf(pending.node) {
			pending.problem = "no provider serves " + l.rules.preferredVersion(pending.node.version).String() + ": see exhook.call_as"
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
