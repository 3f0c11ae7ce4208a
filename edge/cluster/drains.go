package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
)

const (
	// A shared drain lasts until it is undone: edges that have the endpoint prolong it. Others expire, because addresses that come and go
	// would otherwise accumulate.
	drainTTL        = 7 * 24 * time.Hour
	prolongWithin   = 3 * 24 * time.Hour // of its end
	prolongInterval = time.Hour

	maxLocal = 4096 // local drains, and exemptions, beyond which those of missing endpoints are forgotten
)

// drains are the manual drains. [State] guards them with its lock.
type drains struct {
	local     map[Endpoint]Drain  // on this edge only; also shared ones that the node does not know
	exempt    map[Endpoint]uint64 // enabled on this edge only, with the stamp of the shared drain
	inForce   map[Endpoint]Drain
	lastStamp uint64 // of local drains
	frozen    bool   // the next process has got them
}

// drainNode returns the node that has the shared drains, or nil if drains are not shared.
func (s *State) drainNode() *gossip.Node {
	if s.member.shares("drains") {
		return s.member.Node
	}
	return nil
}

// Drain stops new connections to an endpoint and moves its clients away, unless they are to stay. It does so on all edges if they
// share drains and local is false. Only the endpoint, Over with HasOver, and Keep of d are used.
func (s *State) Drain(d Drain, local bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	pool, err := s.drainable(d.Endpoint)
	if err != nil {
		return err
	}
	node := s.drainNode()
	if node != nil && !local {
		if err := node.Share(KindDrain, d.key(), d.encode(), drainTTL); err != nil {
			return fmt.Errorf("%w; `mqedge drain --local` drains it on this edge alone", err)
		}
		delete(s.drains.local, d.Endpoint)
		s.applyDrains()
		return nil
	}
	s.drains.lastStamp++
	d.Reason, d.Stamp, d.Shared = manual, s.drains.lastStamp, false
	if node != nil {
		d.Reason += " on this edge alone"
	}
	if len(s.drains.local) >= maxLocal {
		maps.DeleteFunc(s.drains.local, func(e Endpoint, _ Drain) bool { return e.Upstream == d.Upstream && !has(pool, e.Address) })
	}
	s.drains.local[d.Endpoint] = d
	s.applyDrains()
	return nil
}

// Enable ends a drain on all edges, or with local on this edge only.
func (s *State) Enable(e Endpoint, local bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := s.drainable(e); err != nil {
		return err
	}
	if node := s.drainNode(); node != nil {
		if !local {
			if err := node.Unshare(KindDrain, e.key()); err != nil {
				return fmt.Errorf("%w; `mqedge enable --local` enables it on this edge alone", err)
			}
		}
		for _, f := range node.Shared(KindDrain) {
			if f.Key == e.key() { // other edges still drain it
				s.exempt(node, e, f.Stamp)
			}
		}
		if d := s.drains.local[e]; d.Shared { // likewise, but the node does not know it yet
			s.exempt(node, e, d.Stamp)
		}
	}
	delete(s.drains.local, e)
	s.applyDrains()
	return nil
}

func (s *State) exempt(node *gossip.Node, e Endpoint, stamp uint64) {
	if len(s.drains.exempt) >= maxLocal {
		maps.DeleteFunc(s.drains.exempt, func(e Endpoint, _ uint64) bool { return node.LatestStamp(KindDrain, e.key()) == 0 })
	}
	s.drains.exempt[e] = stamp
}

// drainable returns the pool of an endpoint that can be drained or enabled now.
func (s *State) drainable(e Endpoint) (*balancer.Pool, error) {
	up, known := s.config.Upstreams[e.Upstream]
	if !known {
		return nil, fmt.Errorf("there is no upstream %q", e.Upstream)
	}
	if s.drains.frozen {
		return nil, errUpgrading
	}
	if _, drained := s.drains.inForce[e]; !drained && !has(up.Pool, e.Address) {
		return nil, fmt.Errorf("upstream %q has no endpoint %q; `mqedge status` lists them", e.Upstream, e.Address)
	}
	return up.Pool, nil
}

func has(p *balancer.Pool, addr string) bool {
	return slices.ContainsFunc(p.Members(), func(m balancer.Member) bool { return m.Addr == addr })
}

// DrainScope returns where Drain and Enable have an effect, for people. It is empty if this process is not a member of gossip.
func (s *State) DrainScope(local bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.drainNode() != nil && !local:
		return "all edges"
	case s.member.Node != nil:
		return "this edge alone"
	}
	return ""
}

// wantedDrains returns the drains that should be in force. It forgets local state that newer facts replace. s.mu is held.
func (s *State) wantedDrains() map[Endpoint]Drain {
	d := &s.drains
	wanted := make(map[Endpoint]Drain)
	if node := s.drainNode(); node != nil {
		maps.DeleteFunc(d.local, func(e Endpoint, d Drain) bool { return d.Shared && node.LatestStamp(KindDrain, e.key()) >= d.Stamp })
		maps.DeleteFunc(d.exempt, func(e Endpoint, stamp uint64) bool { return node.LatestStamp(KindDrain, e.key()) > stamp })
		for _, f := range node.Shared(KindDrain) {
			if drain, ok := decodeDrain(f); ok && d.exempt[drain.Endpoint] != f.Stamp {
				wanted[drain.Endpoint] = drain
			}
		}
	}
	maps.Copy(wanted, d.local)
	return wanted
}

// applyDrains puts the wanted drains in force: first in the pools, so that moved clients do not come back. s.mu is held.
func (s *State) applyDrains() {
	reasons := make(map[string]map[string]string) // by upstream and address
	for name := range s.config.Upstreams {
		reasons[name] = make(map[string]string)
	}
	before := s.drains.inForce
	s.drains.inForce = make(map[Endpoint]Drain)
	for e, d := range s.wantedDrains() {
		if of := reasons[e.Upstream]; of != nil {
			s.drains.inForce[e], of[e.Address] = d, d.Reason
		}
	}
	for name, up := range s.config.Upstreams {
		up.Pool.SetDrains(reasons[name])
	}
	for e, d := range s.drains.inForce {
		if old, known := before[e]; !known || old.Stamp != d.Stamp {
			s.moveDrained(d)
		}
	}
	for e := range before {
		up, known := s.config.Upstreams[e.Upstream]
		if _, drained := s.drains.inForce[e]; !drained && known {
			s.stopMove(target{up.Pool, e.Address})
			s.options.Log.Info("endpoint enabled by hand", "upstream", e.Upstream, "endpoint", e.Address, "name", balancer.LogName(up.Pool.NameOf(e.Address)))
		}
	}
}

// moveDrained moves the clients of an endpoint whose drain has begun, unless they are to stay. s.mu is held.
func (s *State) moveDrained(d Drain) {
	log, t := s.options.Log, target{s.config.Upstreams[d.Upstream].Pool, d.Address}
	name := balancer.LogName(t.pool.NameOf(d.Address))
	if d.Keep {
		s.stopMove(t)
		log.Info("endpoint drained by hand; its connections stay", "upstream", d.Upstream, "endpoint", d.Address, "name", name, "reason", d.Reason)
		return
	}
	over := s.drainOver(d)
	log.Info("endpoint drained by hand", "upstream", d.Upstream, "endpoint", d.Address, "name", name, "reason", d.Reason,
		"connections", t.pool.Connections(t.addr), "over", over.String())
	s.startMove(t, over)
}

func (s *State) drainOver(d Drain) time.Duration {
	if d.HasOver {
		return d.Over
	}
	return s.config.DrainOver
}

// ContinueDrains moves clients away that the process before has passed on although their endpoints are drained. They leave over the
// whole time of the drain.
func (s *State) ContinueDrains() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.drains.inForce {
		if t := (target{s.config.Upstreams[d.Upstream].Pool, d.Address}); !d.Keep && t.pool.Connections(t.addr) > 0 {
			s.startMove(t, s.drainOver(d))
		}
	}
}

// followDrains applies what other edges drain and enable.
func (s *State) followDrains(ctx context.Context, node *gossip.Node) {
	node.WatchShared(ctx, KindDrain, func([]gossip.Fact) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.applyDrains()
	})
}

// prolongDrains keeps the drains of endpoints that this edge has from expiring.
func prolongDrains(ctx context.Context, node *gossip.Node, upstreams map[string]Upstream) {
	for ctx.Err() == nil {
		for _, f := range node.Shared(KindDrain) {
			e, _ := parseKey(f.Key)
			if up, known := upstreams[e.Upstream]; known && time.Until(f.Expires) < prolongWithin && has(up.Pool, e.Address) {
				node.Prolong(KindDrain, f.Key, drainTTL)
			}
		}
		wait(ctx, prolongInterval)
	}
}
