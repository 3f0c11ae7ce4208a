package edge

import (
	"slices"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
)

// planner builds a [generation], which is a configuration with its running components. Its use methods add the components to a plan,
// and connect them to each other and to the [residents], which live as long as the process. They start when the plan is committed.
//
// A function that outlives the commit must not capture the planner, or each generation would keep the previous one in memory.
type planner struct {
	*residents
	plan   *component.Plan
	g, old *generation // The new generation, and the one in force.

	options  Options
	admin    admin.Options // Without the options from the configuration file.
	reloader *reloader
	incoming *incomingHandover // Nil unless an upgrade has started this process.
}

// prepare fills the generation and the plan. It skips g.awaited, the addresses that another process still holds.
// After an error the caller aborts the plan.
//
// Components start in the order in which they are used here, and stop in the reverse order.
func (p *planner) prepare() error {
	return untilError(
		p.useAccessLog, p.useStateDirectory, p.useStateFile, p.useGossip, p.useACME, p.useUpstreams, p.useListeners, p.useReadiness,
		p.useHookGate, p.useDelivery, p.useMaintenance, p.useSockets, p.useAdmin, p.useDestinations, p.useAutoReload, p.useLeftoverRemoval,
	)
}

// isFirstConfig reports whether the process has had no configuration yet.
func (p *planner) isFirstConfig() bool { return p.old.config == nil }

// isStart reports whether this is the first configuration of a process that inherits no state from an upgrade.
func (p *planner) isStart() bool { return p.isFirstConfig() && p.options.Predecessor == nil }

// takenSockets returns the inherited sockets that the new or the old generation already uses.
func (p *planner) takenSockets() []*sockets.Inherited {
	return slices.Concat(p.g.inheritedInUse(), p.old.inheritedInUse())
}

func untilError(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
