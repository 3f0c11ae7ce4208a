package proxy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// Rebalancing configures how connections are spread evenly again after an endpoint was away.
type Rebalancing struct {
	PerSecond int    // connections closed per second, over all endpoints; more than 0
	Threshold int    // percentage above the fair share that an endpoint may have
	HashKey   string // as in [Route]
}

const (
	// rebalancePeriod is the interval of checks. It gives clients time to reconnect and to be counted at their new
	// endpoint.
	rebalancePeriod = 5 * time.Second
	// rebalanceRest is the interval while no client would go elsewhere, because a check visits all connections.
	rebalanceRest = time.Minute
)

// Rebalance closes connections gracefully at endpoints of p that have more than their share, until ctx ends. The
// clients reconnect and are balanced again. [balancer.Pool.Surplus] defines the share.
func Rebalance(ctx context.Context, listeners func() []*Listener, p *balancer.Pool, r Rebalancing) {
	period := rebalancePeriod
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(period):
		}
		surplus := p.Surplus(r.Threshold)
		if len(surplus) == 0 {
			period = rebalancePeriod
			continue
		}
		chosen := r.choose(all(listeners()), p, surplus)
		if len(chosen) == 0 {
			period = min(2*period, rebalanceRest)
			continue
		}
		period = rebalancePeriod
		shed(ctx, p, chosen, time.Second/time.Duration(r.PerSecond))
	}
}

// rebalanceRounds bounds RebalanceOver. One round is enough with least_conn and hash. With other methods, some clients return to an
// endpoint that has too many.
const rebalanceRounds = 10

// RebalanceOver closes the whole surplus of p evenly over the given time, and what remains of it at the same rate. It returns after a
// minute in which no client could move. PerSecond of r is not used.
func RebalanceOver(ctx context.Context, listeners func() []*Listener, p *balancer.Pool, r Rebalancing, over time.Duration) {
	r.PerSecond = 0
	var interval time.Duration // between two closes
	for rounds, moved := 0, time.Now(); rounds < rebalanceRounds && time.Since(moved) < rebalanceRest; {
		var chosen []*conn
		if surplus := p.Surplus(r.Threshold); len(surplus) > 0 {
			chosen = r.choose(all(listeners()), p, surplus)
		}
		if len(chosen) > 0 {
			interval = cmp.Or(interval, max(over, time.Second)/time.Duration(len(chosen)))
			shed(ctx, p, chosen, interval)
			rounds, moved = rounds+1, time.Now()
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(rebalancePeriod):
		}
	}
}

// shed closes the chosen connections, one in each interval, while there are endpoints for them.
func shed(ctx context.Context, p *balancer.Pool, chosen []*conn, interval time.Duration) {
	closeEvenly(ctx, chosen, time.Duration(len(chosen))*interval, rebalanced, func() bool { return len(p.Surplus(0)) == 0 })
}

// choose returns the connections to close until the next check, or all without PerSecond: for each endpoint at most its surplus,
// first those without a session to lose, and of these the newest.
func (r Rebalancing) choose(conns []*conn, p *balancer.Pool, surplus map[string]int) []*conn {
	candidates := slices.DeleteFunc(conns, func(c *conn) bool { return !c.misplaced(p, r.HashKey, surplus) })
	slices.SortFunc(candidates, func(a, b *conn) int {
		switch {
		case a.connect.cleanStart == b.connect.cleanStart:
			return b.since().Compare(a.since())
		case a.connect.cleanStart:
			return -1
		}
		return 1
	})
	limit := r.PerSecond * int(rebalancePeriod/time.Second)
	var chosen []*conn
	for _, c := range candidates {
		addr := c.lease.Addr()
		if limit > 0 && len(chosen) == limit {
			break
		}
		if surplus[addr] > 0 {
			surplus[addr]--
			chosen = append(chosen, c)
		}
	}
	return chosen
}

// misplaced reports whether an endpoint of p with a surplus serves the connection, and the client would go elsewhere
// now. The fields that it reads are constant once the connection is served.
func (c *conn) misplaced(p *balancer.Pool, hashKey string, surplus map[string]int) bool {
	c.mu.Lock()
	served := c.pair != nil
	c.mu.Unlock()
	if !served {
		return false
	}
	addr := c.lease.Addr()
	return surplus[addr] > 0 && c.lease.To(p, addr) && p.Misplaced(&c.lease, c.key(hashKey))
}
