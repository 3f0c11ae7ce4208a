package edge

import (
	"slices"

	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/probe"
)

// useHookGate adds the step that excludes EMQX nodes without hooks. It comes before the sockets accept clients.
func (p *planner) useHookGate() error {
	p.plan.Then(func() { p.hookGate.Configure(p.hookGateConfig()) })
	return nil
}

func (p *planner) hookGateConfig() hookgate.Config {
	c := hookgate.Config{Observers: make(map[string]hookgate.Observer), Upstreams: make(map[string]hookgate.Upstream)}
	if m := p.g.gossip; m != nil && slices.Contains(m.config.Share, "health") {
		c.Member = m.node.Addr
		c.Announcers = m.node.Announcers
		c.Host = records.Record{Owner: m.node.Name()}.Host()
	}
	for name, up := range p.g.upstreams {
		if up.calls != nil && up.calls.aware {
			c.Observers[name] = up.calls.carrier
		}
		if !p.g.served.MQTT(name) {
			continue
		}
		health := p.g.config.Upstreams[name].Health
		u := hookgate.Upstream{Pool: up.pool, Policy: hookgate.Policy(health.WithoutHooks), Prober: up.verifier}
		if p.g.protocols[name] == string(proxy.MQTT) && u.Policy != hookgate.Use {
			u.Prober = probe.MQTT{
				Dialer: up.dialer, ClientID: p.probeName + "-" + name + "-hooks", Username: health.Active.Username, Password: health.Active.Password,
				SkipPing: true, // the CONNECT is what makes the node call its hooks
			}
		}
		c.Upstreams[name] = u
	}
	return c
}
