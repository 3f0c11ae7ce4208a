package maintenance_test

import (
	"iter"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const listener = "mqtt"

// The methods in this file make a process a maintenance.DataPath.

func (p *process) View(func() intent.Successors) intent.View {
	w := p.edge.w
	v := intent.View{Member: true, Shared: true, Over: w.over, Listeners: []intent.Listener{{
		Name: listener, Addresses: []string{":1883"}, Routed: true,
		Routes: []intent.ShareRoute{{Upstream: green.name(p.renames), InFile: w.shareInFile, Settable: true}},
	}}}
	for _, s := range []side{blue, green} {
		for renames := range p.renames + 1 {
			if u := p.upstream(s, renames); len(u.Endpoints) > 0 {
				v.Upstreams = append(v.Upstreams, u)
			}
		}
	}
	return v
}

// upstream describes an upstream under its current or a former name. Connections keep the name under which they began.
func (p *process) upstream(s side, renames int) intent.Upstream {
	w, load := p.edge.w, p.load(renames)
	u := intent.Upstream{Name: s.name(renames), Sources: []string{s.name(0)}, Removed: renames != p.renames}
	for _, b := range w.brokers {
		e := intent.Endpoint{Address: b.address, Name: b.name, Connections: load[b.index], Absent: !b.withdrawn.IsZero()}
		if b.side != s || e.Connections == 0 && (e.Absent || u.Removed) {
			continue
		}
		e.Failing = b.failing && !b.unready && !e.Absent && !u.Removed
		e.Down = w.onDown && e.Failing
		switch {
		case b.unready && !e.Absent:
			e.Absent, e.Discovery = true, discovery.Announced
		case b.index != announcedBroker:
		case !e.Absent:
			e.Discovery = discovery.Announced
		case w.now.Sub(b.withdrawn) < withdrawalMemory:
			e.Discovery = discovery.Withdrawn
		}
		u.Endpoints = append(u.Endpoints, e)
	}
	return u
}

func (p *process) Apply(s *intent.State) (routes uint64) {
	w := p.edge.w
	for _, b := range w.brokers {
		_, p.drained[b.index] = s.Drains.Of(intent.Subject{Upstream: b.side.name(p.renames), Address: b.address, Name: b.name})
	}
	share := w.shareInFile
	if set, found := s.Shares[intent.Route{Listener: listener, Upstream: green.name(p.renames)}]; found {
		share = set.Size
	}
	if share != p.share {
		p.share = share
		p.routes++
	}
	for s := range p.hadSurplus {
		p.hadSurplus[s] = p.surplus(side(s))
	}
	return p.routes
}

func (p *process) CRLVersion() uint64 { return 0 }

func (p *process) Conns() iter.Seq[served.Conn] {
	return func(yield func(served.Conn) bool) {
		for _, c := range p.conns {
			if !yield(handle{c, p}) {
				return
			}
		}
	}
}

func (p *process) Takes(upstream string) bool {
	s := sideOf(upstream)
	return upstream == s.name(p.renames) && p.pick(s) != nil
}

func (p *process) Offers(place intent.Place) (name string, offered bool) {
	return place.Address, slices.ContainsFunc(p.pool(sideOf(place.Upstream)), func(b *broker) bool { return b.address == place.Address })
}

func (p *process) SharesSessions(string) bool { return true }

func (p *process) KeepsSessions(intent.Place) (keeps, known bool) { return true, true }

func (p *process) MovesLive(upstream string) bool {
	return p.edge.w.moveLive && upstream == sideOf(upstream).name(p.renames)
}

func (p *process) Surplus(upstream string, _ bool) (surplus map[string]int, waitsFor string) {
	surplus = make(map[string]int)
	for i, n := range p.surplus(sideOf(upstream)) {
		if n > 0 {
			surplus[p.edge.w.brokers[i].address] = n
		}
	}
	return surplus, ""
}

func sideOf(upstream string) side {
	if strings.HasPrefix(upstream, green.name(0)) {
		return green
	}
	return blue
}

// load returns the connections of each broker under one name of its upstream.
func (p *process) load(renames int) (load [brokerCount]int) {
	for _, c := range p.conns {
		if c.renames == renames && !c.released {
			load[c.broker.index]++
		}
	}
	return load
}

// pool returns the brokers that take new clients.
func (p *process) pool(s side) []*broker {
	return slices.DeleteFunc(slices.Clone(p.edge.w.brokers), func(b *broker) bool {
		return b.side != s || b.failing || b.unready || !b.withdrawn.IsZero() || p.drained[b.index]
	})
}

// pick returns the broker with the fewest connections, or nil.
func (p *process) pick(s side) *broker { return p.leastLoaded(p.pool(s)) }

func (p *process) leastLoaded(pool []*broker) *broker {
	load := p.load(p.renames)
	if len(pool) == 0 {
		return nil
	}
	return slices.MinFunc(pool, func(a, b *broker) int { return load[a.index] - load[b.index] })
}

// surplus returns by how many connections each broker exceeds its fair share.
func (p *process) surplus(s side) (surplus [brokerCount]int) {
	pool, load, total := p.pool(s), p.load(p.renames), 0
	for _, b := range pool {
		total += load[b.index]
	}
	for _, b := range pool {
		surplus[b.index] = max(load[b.index]-(total+len(pool)-1)/len(pool), 0)
	}
	return surplus
}

// handle is a connection as one process sees it. As in the proxy, it has ended for that process once it has passed to the next one.
type handle struct {
	*conn
	holder *process
}

func (h handle) Info() served.Info {
	i := h.conn.Info()
	if h.process != h.holder {
		i.State = served.Closing
	}
	return i
}
