package edge

import (
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/datapath"
	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/statefile"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
	"github.com/mqedge/mqedge/proxy/served"
)

var errNoStateFile = errors.New("this edge will forget the command when it restarts; set state_file in its configuration to keep it")

// saveCommand writes the state file. Its error is for the operator who has given a command.
func (f *inForce) saveCommand() error {
	switch err := f.Load().stateFile.Save(); {
	case errors.Is(err, statefile.ErrNoFile):
		return errNoStateFile
	case err != nil:
		return fmt.Errorf("this edge will forget the command when it restarts, because the command cannot be saved: %w", err)
	}
	return nil
}

// maintenanceState passes on the progress of evictions. For released versions it also has the intents, which later ones take from the store.
func maintenanceState(c *maintenance.Coordinator, store *records.Store) component.State[any] {
	return component.State[any]{
		Save: func(_ any, h *handover.State) error {
			progress, intents := c.HandOver(time.Now())
			if err := h.Put(intents, "drains"); err != nil {
				return err
			}
			return h.Put(progress, "maintenance")
		},
		Restore: func(h *handover.State) error {
			var progress maintenance.Handover
			if found, err := h.Get(&progress, "maintenance"); found || err != nil {
				c.Restore(progress, time.Now())
				return err
			}
			var intents intent.Handover
			if _, err := h.Get(&intents, "drains"); err != nil {
				return err
			}
			return intents.Restore(store, time.Now())
		},
	}
}

// missingSessionsState passes on the clients that have found no session, and those that would find an empty one. More of them
// become known while the connections are handed over.
func missingSessionsState(c *maintenance.Coordinator) component.State[any] {
	return component.State[any]{
		Save: func(_ any, h *handover.State) error {
			return errors.Join(h.Put(c.EmptySessions(time.Now()), "empty_sessions"), h.Put(c.MissingSessions(), "missing_sessions"))
		},
		Restore: func(h *handover.State) error {
			var empty map[uint64]evict.EmptySession
			if _, err := h.Get(&empty, "empty_sessions"); err != nil {
				return err
			}
			c.RestoreEmptySessions(empty)
			var missing []served.Arrival
			_, err := h.Get(&missing, "missing_sessions")
			c.RestoreMissingSessions(missing, time.Now())
			return err
		},
	}
}

// moveResultsState passes on the counts of live moves, some of which finish while the connections are handed over.
func moveResultsState(c *maintenance.Coordinator) component.State[any] {
	return component.Keep(func() evict.Results { return c.MoveResults(time.Now()) }, c.RestoreMoveResults, "move_results")
}

// useMaintenance adds the step that gives the listeners their settings, after the pools have got their drains. It comes before the sockets accept clients.
func (p *planner) useMaintenance() error {
	p.plan.Then(func() { p.maintenance.Configure(func() { p.path.Configure(pathConfig(p.g, p.names)) }, time.Now()) })
	return nil
}

func pathConfig(g *generation, names *dial.Names) datapath.Config {
	member := g.config.Gossip
	c := datapath.Config{
		Member: member != nil, Shared: member != nil && slices.Contains(member.Share, "drains"), Over: g.config.Drain.Over, Names: names,
		Upstreams: make(map[string]datapath.Upstream), Listeners: make(map[string]datapath.Listener), NoDevices: !g.config.AcceptsDevices(),
	}
	for name, up := range g.upstreams {
		u := g.config.Upstreams[name]
		var calls func() iter.Seq[served.Conn]
		if up.calls != nil {
			calls = up.calls.carrier.LongCalls
		}
		servesRequests := up.calls != nil || up.requests != nil
		c.Upstreams[name] = datapath.Upstream{
			OtherService:    servesRequests && !g.served.MQTT(name),
			KeepsNoSessions: probe.MQTT{Dialer: up.dialer, ClientID: "mqedge-sessions-" + rand.Text()[:8]}.KeepsNoSessions,
			Pool:            up.pool, Inventory: up.inventory, Calls: calls, Sources: sourcesOf(u),
			CloseOnDown: u.Health.OnDown == "close" && up.check != nil,
			Delivery:    up.judgedBy, MoveLive: u.MovesLive(), SharedSessions: u.SharedSessions, RebalanceRate: u.Rebalance.DisconnectsPerSecond, Threshold: u.Rebalance.ThresholdPercent,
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
	for _, source := range u.Sources() {
		if source.InUse() {
			sources = append(sources, source.Name+" "+source.Query)
		}
	}
	return sources
}
