package edge

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/dns"
	"github.com/mqedge/mqedge/discovery/gossipsource"
	"github.com/mqedge/mqedge/discovery/kubernetes"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/endpoints"
)

// useInventory adds the upstream's inventory to the plan. The inventory merges the endpoints of the file with the endpoints that the
// sources report, and keeps the pool up to date.
func (up *upstreamPlan) useInventory() (err error) {
	var before endpoints.Handover
	up.inventory, err = component.Use(up.plan, component.Spec[*discovery.Inventory]{
		Name:  up.component("endpoints"),
		State: component.Carry(&before, endpoints.HandoverOf, "upstreams", up.name),
		Open: func(*discovery.Inventory) (*discovery.Inventory, error) {
			return discovery.NewInventory(up.pool, before.State()), nil
		},
		Configure: func(v *discovery.Inventory) {
			v.Configure(staticEndpoints(up.config.Endpoints), up.config.Sources())
			up.pool.Adopt(up.inheritedHealth, up.check != nil)
		},
	})
	return err
}

// useSources adds a component for each source of endpoints that the upstream uses, such as dns. A new kind of source needs a case here; see
// "Add a source of endpoints" in docs/internals/architecture.md.
func (up *upstreamPlan) useSources() (err error) {
	for _, source := range up.config.Sources() {
		if !source.InUse() {
			continue
		}
		switch name := source.Name; name {
		case "kubernetes":
			up.kubernetes, err = useSource(up, name, *up.config.Kubernetes, up.openKubernetes)
		case "dns":
			_, err = useSource(up, name, *up.config.DNS, up.openDNS)
		case "gossip":
			up.gossip, err = useSource(up, name, up.gossipSettings(), up.openGossip)
		default:
			err = errors.New("this source of endpoints is not implemented: add it to edge/sources.go")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", up.component(source.Name), err)
		}
	}
	return nil
}

// useSource adds one source to the plan, and makes the source report to the upstream's inventory. A reload replaces the source if settings
// has changed. open then gets the source that is being replaced, and otherwise gets the zero value.
func useSource[S discovery.Source](up *upstreamPlan, name string, settings any, open func(replaced S) (S, error)) (S, error) {
	inventory := up.inventory
	return component.Use(up.plan, component.Spec[S]{
		Name: up.component(name), Settings: settings,
		Stateless: "the inventory passes on its report", // Why an upgrade passes nothing on.
		Open:      open,
		Run:       func(ctx context.Context, source S) { inventory.Follow(ctx, name, source) },
	})
}

func (up *upstreamPlan) openDNS(*dns.Source) (*dns.Source, error) {
	c := up.config.DNS
	return dns.New(dns.Options{
		Name: c.Name, Port: uint16(c.Port), Type: dns.Type(c.Type), Interval: c.Interval, Resolver: c.Resolver,
		Pool: up.pool, Log: up.log.With("upstream", up.name),
	})
}

func (up *upstreamPlan) openKubernetes(*kubernetes.Source) (*kubernetes.Source, error) {
	c := up.config.Kubernetes
	return kubernetes.New(kubernetes.Options{
		Getenv: os.Getenv, Service: c.Service, Namespace: c.Namespace, Port: c.Port, Log: up.log.With("upstream", up.name),
		Pool: up.pool, LastChange: up.inventory.Changed, Reported: up.maintenance.Wake,
	})
}

func (up *upstreamPlan) gossipSettings() gossipsource.Settings {
	return gossipsource.Settings{Member: up.g.gossip.node.Name(), Service: up.config.Gossip, SendProxy: up.config.SendProxy}
}

// openGossip creates the source for the endpoints that gossip members announce. After an upgrade, or after a reload that renames this
// member, the gossip node is new and has not yet heard all announcements. The source then keeps the known endpoints for a while, so that
// the pool does not become empty.
func (up *upstreamPlan) openGossip(replaced *gossipsource.Source) (*gossipsource.Source, error) {
	settings := up.gossipSettings()
	followsOtherNode := replaced != nil && replaced.Settings().Member != settings.Member
	newNode := followsOtherNode || up.plan.Inherited() != nil
	return gossipsource.New(gossipsource.Options{
		Settings: settings, Node: up.g.gossip.node, Upstream: up.name, Pool: up.pool, Reported: up.maintenance.Wake,
		Prober: up.verifier, KeepKnown: newNode, Log: up.log,
	}), nil
}
