package exhook

import (
	"log/slog"
	"slices"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// unload is an OnProviderUnloaded, with which an EMQX node announces that it has removed its hooks. mqedge has already answered it, and has
// yet to deliver it to one provider (hook server).
//
// A provider must process a node's loads and unloads in order, but it handles calls concurrently. So the unload waits for the response to
// the node's previous OnProviderLoaded, and the next OnProviderLoaded waits for the response to the unload.
type unload struct {
	node     *node
	request  []byte // shared between providers; read-only
	expires  time.Time
	held     bool // the previous OnProviderLoaded is still in flight
	inFlight bool
}

// handleProviderUnloaded answers EMQX at once, and then forwards the call to the providers that know the node. The response must not wait:
// a stopping node has removed its hooks by now, and accepts every password until it has the response.
func (l *loader) handleProviderUnloaded(rpc *grpcrelay.Call, m hook.Method, name []byte) {
	request := slices.Clone(rpc.Message())
	n := l.nodes.find(m.Version, name)
	if n == nil { // it loaded its hooks before this process started
		n = l.nodes.addCallingNode(m, name, request)
	}
	source := rpc.Source()
	rpc.Reply([]byte(hook.EmptySuccess))
	if n == nil { // There are too many nodes, or the name is too long.
		return
	}
	alreadyUnloaded := n.unloaded()
	l.nodes.recordUnload(n, source)
	if alreadyUnloaded {
		return
	}
	now := time.Now()
	l.log.add(slog.LevelInfo, "an EMQX node is unloading its hooks", "node", n.broker.Node)
	for _, p := range l.providers.all {
		// A provider that is reconnecting may have received OnProviderLoaded on its previous connection.
		knowsNode := p.hookLoads[n.slot].state != loadNotSent || !p.ready && p.hasRegisteredHooks(l.rules.preferredVersion(n.version))
		if !knowsNode || p.unloads[n.broker.Node] != nil {
			continue
		}
		if p.unloads == nil {
			p.unloads = make(map[string]*unload)
		}
		held := p.hookLoads[n.slot].state == loadInFlight || p.trialNode == n // A [trial] repeats a node's OnProviderLoaded.
		p.unloads[n.broker.Node] = &unload{node: n, request: request, expires: now.Add(unloadWait), held: held}
		l.sendUnloads(p, now)
	}
}

// releaseUnload lets a held unload be sent, because the node's OnProviderLoaded has ended at the provider.
func (p *provider) releaseUnload(n *node) {
	if u := p.unloads[n.broker.Node]; u != nil {
		u.held = false
	}
}

// sendUnloads sends each OnProviderUnloaded that is not held, and drops those that have waited too long for the provider.
func (l *loader) sendUnloads(p *provider, now time.Time) {
	for name, u := range p.unloads {
		switch {
		case u.inFlight:
		case now.After(u.expires):
			delete(p.unloads, name)
			l.log.add(slog.LevelWarn, "cannot deliver OnProviderUnloaded to a hook server", "endpoint", p.addr, "node", name)
		case p.ready && !u.held && !p.repeatsLoadOf(u.node):
			l.sendUnload(p, name, u)
		}
	}
}

func (l *loader) sendUnload(p *provider, name string, u *unload) {
	if !u.node.dropped() {
		p.hookLoads[u.node.slot] = outgoingLoad{}
	}
	u.inFlight = true
	err := l.call(p, u.node, hook.ProviderUnloaded, u.request, func(r grpcrelay.Response) {
		u.inFlight = false
		if r.Unprocessed {
			return // the next tick sends it again
		}
		delete(p.unloads, name)
		if p.ready && !p.removed {
			l.sendDueLoads(p, time.Now())
		}
	})
	if err != nil {
		u.inFlight = false
	}
}

// unloading reports whether a connected provider has yet to respond to an OnProviderUnloaded.
func (s *providerSet) unloading() bool {
	return slices.ContainsFunc(s.all, func(p *provider) bool { return p.ready && len(p.unloads) > 0 })
}
