package edge

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/endpoints"
	"github.com/mqedge/mqedge/edge/sampler"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/ports"
)

// currentGeneration holds the [generation] in force: the configuration with its running components. It reads from it for the status, the
// metrics and the history. It takes no lock, so it also responds during a reload.
type currentGeneration struct{ atomic.Pointer[generation] }

// listeners returns the listeners of the current generation.
func (f *currentGeneration) listeners() []*proxy.Listener { return f.Load().proxies() }

// allListeners returns the listeners of the current generation and removed ones that may still have connections.
func (f *currentGeneration) allListeners() []*proxy.Listener {
	g := f.Load()
	return slices.Concat(g.departedListeners, g.proxies())
}

func (f *currentGeneration) countConnections() (accepted uint64, active int) {
	for _, l := range f.allListeners() {
		s := l.Stats()
		accepted += s.Accepted + s.Adopted
		active += s.Active
	}
	return accepted, active
}

func (f *currentGeneration) pools() []*balancer.Pool {
	return partsOf(f.Load().upstreams, func(up *upstream) *balancer.Pool { return up.pool })
}

func (f *currentGeneration) checks() []*endpoints.Check {
	return partsOf(f.Load().upstreams, func(up *upstream) *endpoints.Check { return up.check })
}

func (f *currentGeneration) deliveryChecks() []*delivery.Check {
	return partsOf(f.Load().upstreams, func(up *upstream) *delivery.Check { return up.delivery })
}

func (f *currentGeneration) calls() []*exhook.Upstream {
	return partsOf(f.Load().upstreams, func(up *upstream) *exhook.Upstream {
		if up.calls == nil {
			return nil
		}
		return up.calls.carrier.Upstream
	})
}

func (f *currentGeneration) ports() map[string]*ports.Set {
	out := make(map[string]*ports.Set)
	for name, up := range f.Load().upstreams {
		out[name] = up.sourcePorts
	}
	return out
}

func (f *currentGeneration) accessLog() *accesslog.Log { return f.Load().accessLog }

func (f *currentGeneration) gossipNode() *gossip.Node {
	if m := f.Load().gossip; m != nil {
		return m.node
	}
	return nil
}

func (f *currentGeneration) announcer() *announce.Announcer {
	if m := f.Load().gossip; m != nil {
		return m.announcer
	}
	return nil
}

// certificates returns the status of all certificate stores in force, in the order of their names.
func (f *currentGeneration) certificates() (listeners, upstreams []certs.Status) {
	g := f.Load()
	for _, name := range slices.Sorted(maps.Keys(g.listeners)) {
		if s := g.listeners[name].certs; s != nil {
			listeners = append(listeners, s.Status())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(g.upstreams)) {
		if s := g.upstreams[name].certs; s != nil {
			upstreams = append(upstreams, s.Status())
		}
	}
	return listeners, upstreams
}

// acmeStatuses returns the status of the ACME certificates, in the order of their files.
func (f *currentGeneration) acmeStatuses() []acme.Status {
	g := f.Load()
	var out []acme.Status
	for _, file := range slices.Sorted(maps.Keys(g.acmeCerts)) {
		out = append(out, g.acmeCerts[file].Status())
	}
	return out
}

// snapshot returns the counters of the generation in force.
func (f *currentGeneration) snapshot() sampler.Snapshot {
	g := f.Load()
	s := sampler.Snapshot{Listeners: make(map[string]sampler.Listener), Upstreams: make(map[string]sampler.Upstream)}
	for name, l := range g.listeners {
		s.Listeners[name] = sampler.Listener{Stats: l.proxy.Stats(), MQTT: servesMQTT(g.config.Listeners[name].Protocol)}
	}
	for name, up := range g.upstreams {
		u := sampler.Upstream{Endpoints: up.members()}
		if up.calls != nil {
			stats := up.calls.carrier.Stats()
			u.Calls = &stats
		}
		s.Upstreams[name] = u
	}
	if g.gossip != nil {
		s.Members = g.gossip.node.Members()
	}
	return s
}

func servesMQTT(protocol string) bool {
	return protocol == string(proxy.MQTT) || protocol == string(proxy.MQTTOverWebSocket) || protocol == string(proxy.Auto)
}

// maxShutdownTime returns how long a graceful shutdown can take.
func (f *currentGeneration) maxShutdownTime() time.Duration {
	d := f.Load().config.Drain
	return d.Delay + d.Deadline + lastClosesTimeout + gossipLeaveTimeout
}

// active counts the connections of the listeners.
func active(listeners []*proxy.Listener) int {
	n := 0
	for _, l := range listeners {
		n += l.Stats().Active
	}
	return n
}
