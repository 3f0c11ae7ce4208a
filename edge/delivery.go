package edge

import (
	"context"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/proxy"
)

// useDelivery adds the delivery checks. They start before the sockets accept, so that the previous process's results apply even to the
// first client.
func (p *planner) useDelivery() error {
	var checked []string
	var unchecked []*upstream // MQTT upstreams without their own check, such as the one for the WebSocket ports of the same nodes.
	var uncheckedPools []*balancer.Pool
	for _, name := range slices.Sorted(maps.Keys(p.g.upstreams)) {
		if !p.g.served.Used(name) {
			continue // Only a listener says whether the endpoints expect MQTT or WebSocket.
		}
		if p.g.config.Upstreams[name].Health.Delivery != nil {
			checked = append(checked, name)
		} else if up := p.g.upstreams[name]; p.g.served.MQTT(name) {
			unchecked, uncheckedPools = append(unchecked, up), append(uncheckedPools, up.pool)
		}
	}
	for _, name := range checked {
		check, err := p.useDeliveryOf(name, uncheckedPools)
		if err != nil {
			return err
		}
		p.g.upstreams[name].delivery = check
		for _, up := range append([]*upstream{p.g.upstreams[name]}, unchecked...) {
			up.coveringChecks = append(up.coveringChecks, check)
		}
	}
	return nil
}

func (p *planner) useDeliveryOf(name string, uncheckedPools []*balancer.Pool) (*delivery.Check, error) {
	up, d := p.g.upstreams[name], p.g.config.Upstreams[name].Health.Delivery
	o := delivery.Options{Upstream: name, ClientID: p.probeName + "-delivery", Changed: p.maintenance.Wake, Log: p.log}
	config := delivery.Config{
		Username: d.Username, Password: d.Password, Topic: d.Topic, WebSocket: p.g.served.With(name, string(proxy.MQTTOverWebSocket)),
		Dialer: up.dialer, Policy: delivery.Policy(d.OnSplit), Known: up.inventory.Known, Pool: up.pool,
		Followers: uncheckedPools, // They withhold the same nodes.
	}
	return component.Use(p.plan, component.Spec[*delivery.Check]{
		Name:      "upstreams." + name + ".health.delivery",
		State:     component.Carry(&o.Before, (*delivery.Check).Judgements, "upstreams", name, "delivery").Optional(),
		Open:      func(*delivery.Check) (*delivery.Check, error) { return delivery.New(o), nil },
		Configure: func(c *delivery.Check) { c.Configure(config) },
		Run:       func(ctx context.Context, c *delivery.Check) { c.Run(ctx) },
		Close:     (*delivery.Check).Close,
	})
}
