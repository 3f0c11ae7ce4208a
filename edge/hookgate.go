package edge

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/balancer/probe"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/proxy"
)

func (e *Edge) newHookGate() *hookgate.Gate {
	return hookgate.New(hookgate.Options{
		Store: e.records, Log: e.log,
		Resolve: func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		},
	})
}

// useHookGate adds the step that excludes EMQX nodes without hooks. It comes before the sockets accept clients.
func (e *Edge) useHookGate(plan *component.Plan, g *generation) {
	plan.Then(func() { e.hookGate.Configure(e.hookGateConfig(g)) })
}

func (e *Edge) hookGateConfig(g *generation) hookgate.Config {
	c := hookgate.Config{Upstreams: make(map[string]hookgate.Upstream)}
	if m := g.gossip; m != nil && slices.Contains(m.config.Share, "health") {
		c.Member = func() netip.Addr { return m.node.Addr().Addr() }
	}
	for name, up := range g.upstreams {
		if up.calls != nil && up.calls.aware {
			c.Observers = append(c.Observers, up.calls.carrier)
		}
		if !g.config.ServesMQTT(name) {
			continue
		}
		health := g.config.Upstreams[name].Health
		u := hookgate.Upstream{Pool: up.pool, Policy: hookgate.Policy(health.WithoutHooks), Prober: up.verifier}
		if g.protocols[name] == string(proxy.MQTT) && u.Policy != hookgate.Use {
			u.Prober = probe.MQTT{
				Dialer: up.dialer, ClientID: e.probeName + "-" + name + "-hooks", Username: health.Active.Username, Password: health.Active.Password,
				SkipPing: true, // the CONNECT is what makes the node call its hooks
			}
		}
		c.Upstreams[name] = u
	}
	return c
}
