package edge

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/cluster"
)

// probeTimeout applies to upstreams without health.active.
const probeTimeout = 2 * time.Second

func clusterConfig(g *generation) cluster.Config {
	c := cluster.Config{Upstreams: make(map[string]cluster.Upstream)}
	for name, up := range g.upstreams {
		c.Upstreams[name] = cluster.Upstream{Pool: up.pool, Probe: up.prober(g.config.Upstreams[name].Health.Active.Timeout)}
	}
	for _, l := range g.config.Listeners {
		c.Tickets = c.Tickets || l.TLS != nil && l.TLS.TicketKeysFile == ""
	}
	return c
}

// prober checks endpoints as health.active does, or else as after failed connections.
func (up *upstream) prober(timeout time.Duration) func(ctx context.Context, addr string) error {
	prober := balancer.Prober(up.check)
	if up.check == nil {
		prober, timeout = up.verifier, probeTimeout
	}
	return func(ctx context.Context, addr string) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return prober.Probe(ctx, addr)
	}
}
