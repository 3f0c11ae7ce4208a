package edge

import (
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/datapath"
	"github.com/mqedge/mqedge/edge/handover"
	"github.com/mqedge/mqedge/edge/intent"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/statefile"
	"github.com/mqedge/mqedge/proxy/served"
)

func (e *Edge) newMaintenance() *maintenance.Coordinator {
	return maintenance.New(maintenance.Options{
		Store: e.records, Path: &e.path, Peers: e.cluster, Save: e.saveCommand, Log: e.log,
		Random:  rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		Process: e.process,
	})
}

func (e *Edge) process() maintenance.Process {
	_, shortage := e.limits.Accepting()
	return maintenance.Process{Upgrading: e.upgrades.Running(), Predecessor: e.upgrades.PreviousHasClients(), Shortage: shortage}
}

var errNoStateFile = errors.New("this edge will forget the command when it restarts; set state_file in its configuration to keep it")

// saveCommand writes the state file. Its error is for the operator who has given a command.
func (e *Edge) saveCommand() error {
	switch err := e.saveRecords(); {
	case errors.Is(err, statefile.ErrNoFile):
		return errNoStateFile
	case err != nil:
		return fmt.Errorf("this edge will forget the command when it restarts, because the command cannot be saved: %w", err)
	}
	return nil
}

// maintenanceState passes on the progress of moves. For released versions it also has the intents, which later ones take from the store.
func (e *Edge) maintenanceState() component.State[any] {
	return component.State[any]{
		Save: func(_ any, h *handover.State) error {
			progress, intents := e.maintenance.HandOver(time.Now())
			if err := h.Put(intents, "drains"); err != nil {
				return err
			}
			return h.Put(progress, "maintenance")
		},
		Restore: func(h *handover.State) error {
			var progress maintenance.Handover
			if found, err := h.Get(&progress, "maintenance"); found || err != nil {
				e.maintenance.Restore(progress, time.Now())
				return err
			}
			var intents intent.Handover
			if _, err := h.Get(&intents, "drains"); err != nil {
				return err
			}
			return intents.Restore(e.records, time.Now())
		},
	}
}

// useMaintenance adds the step that gives the listeners their settings, after the pools have got their drains. It comes before the sockets accept clients.
func (e *Edge) useMaintenance(plan *component.Plan, g *generation) {
	plan.Then(func() { e.maintenance.Configure(func() { e.path.Configure(pathConfig(g)) }, time.Now()) })
}

func pathConfig(g *generation) datapath.Config {
	gossip := g.config.Gossip
	c := datapath.Config{
		Member: gossip != nil, Shared: gossip != nil && slices.Contains(gossip.Share, "drains"), Over: g.config.Drain.Over,
		Upstreams: make(map[string]datapath.Upstream), Listeners: make(map[string]datapath.Listener),
	}
	for name, up := range g.upstreams {
		u := g.config.Upstreams[name]
		var calls func() iter.Seq[served.Conn]
		if up.calls != nil {
			calls = up.calls.carrier.LongCalls
		}
		c.Upstreams[name] = datapath.Upstream{
			Pool: up.pool, Merger: up.merger, Calls: calls, Gossip: up.gossip, Sources: sourcesOf(u), CloseOnDown: u.Health.OnDown == "close" && up.check != nil,
			MoveLive: u.MovesLive(), RebalanceRate: u.Rebalance.DisconnectsPerSecond, Threshold: u.Rebalance.ThresholdPercent,
		}
	}
	for name, l := range g.listeners {
		configured := g.config.Listeners[name]
		c.Listeners[name] = datapath.Listener{Proxy: l.proxy, Addresses: configured.Bind, Settings: l.settings, Settable: settable(configured)}
	}
	return c
}

// sourcesOf lists where the endpoints of an upstream come from.
func sourcesOf(u *configs.Upstream) (sources []string) {
	for _, ep := range u.Endpoints {
		sources = append(sources, ep.Address)
	}
	if u.DNS != nil {
		sources = append(sources, "dns "+u.DNS.Name)
	}
	if k := u.Kubernetes; k != nil {
		sources = append(sources, "kubernetes "+k.Namespace+"/"+k.Service+":"+k.Port)
	}
	if u.Gossip != "" {
		sources = append(sources, "gossip "+u.Gossip)
	}
	return sources
}
