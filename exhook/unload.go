package exhook

import (
	"log/slog"
	"slices"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// unload is an OnProviderUnloaded that EMQX has a response to, on its way to one provider.
//
// A provider handles calls concurrently, so sending them in order is not enough. The unload waits for the response to the
// node's previous OnProviderLoaded, and the next OnProviderLoaded waits for the response to the unload.
type unload struct {
	node     *node
	request  []byte // shared between providers; read-only
	expires  time.Time
	held     bool // the previous OnProviderLoaded is still in flight
	inFlight bool
}

// unloadedCalled handles OnProviderUnloaded of EMQX. The response must not wait for any provider: a stopping node has removed
// its hooks by now, and accepts every password until it has the response.
func (l *loader) unloadedCalled(rpc *grpcrelay.Call, m hook.Method, name []byte) {
	request := slices.Clone(rpc.Message())
	n := l.nodes.find(m.Version, name)
	if n == nil { // it loaded its hooks before this process started
		n = l.nodes.addCaller(m, name, request)
	}
	source := rpc.Source()
	rpc.Reply([]byte(hook.EmptySuccess))
	if n == nil {
		return
	}
	repeated := !n.unloadedAt.IsZero()
	if l.nodes.hooksUnloaded(n, source); repeated {
		return
	}
	now := time.Now()
	l.log.add(slog.LevelInfo, "an EMQX node is unloading its hooks", "node", n.broker.Node)
	for _, p := range l.providers.all {
		// A provider that is reconnecting may have got OnProviderLoaded on its previous connection.
		knowsNode := p.loads[n.slot].state != notAsked || !p.ready && p.serves(l.rules.loadedAs(n.version))
		if !knowsNode || p.unloads[n.broker.Node] != nil {
			continue
		}
		if p.unloads == nil {
			p.unloads = make(map[string]*unload)
		}
		held := p.loads[n.slot].state == asked || p.repeating == n
		p.unloads[n.broker.Node] = &unload{node: n, request: request, expires: now.Add(unloadedFor), held: held}
		l.sendUnloads(p, now)
	}
}

// releaseUnload is called when the node's OnProviderLoaded has ended at the provider.
func (p *provider) releaseUnload(n *node) {
	if o := p.unloads[n.broker.Node]; o != nil {
		o.held = false
	}
}

// sendUnloads sends each OnProviderUnloaded whose turn has come, and drops those that have waited too long for the provider.
func (l *loader) sendUnloads(p *provider, now time.Time) {
	for name, o := range p.unloads {
		switch {
		case o.inFlight:
		case now.After(o.expires):
			delete(p.unloads, name)
			l.log.add(slog.LevelWarn, "cannot deliver OnProviderUnloaded to a hook server", "endpoint", p.addr, "node", name)
		case p.ready && !o.held:
			l.sendUnload(p, name, o)
		}
	}
}

func (l *loader) sendUnload(p *provider, name string, o *unload) {
	if o.node.slot >= 0 {
		p.loads[o.node.slot] = load{}
	}
	o.inFlight = true
	err := l.call(p, o.node, hook.ProviderUnloaded, o.request, func(r grpcrelay.Response) {
		if o.inFlight = false; r.Unprocessed {
			return // the next tick sends it again
		}
		delete(p.unloads, name)
		if p.ready && !p.removed {
			l.loadAll(p, time.Now())
		}
	})
	if err != nil {
		o.inFlight = false
	}
}

// unloading reports whether a connected provider has yet to respond to an OnProviderUnloaded.
func (s *providerSet) unloading() bool {
	return slices.ContainsFunc(s.all, func(p *provider) bool { return p.ready && len(p.unloads) > 0 })
}
