package edge

import (
	"slices"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
)

// planner adds the components of one generation to a plan, and connects them to each other and to the residents.
//
// A function that outlives the commit must not capture the planner, or each generation would keep the previous one in memory.
type planner struct {
	*residents
	plan   *component.Plan
	g, old *generation

	options  Options
	admin    admin.Options // without what the configuration says
	reloader *reloader
	incoming *incomingHandover // nil unless an upgrade has started this process
}

// prepare fills the generation and the plan, without the awaited addresses. After an error the caller aborts the plan.
//
// Components start in the order in which they are used here, and stop in the reverse order.
func (p *planner) prepare() error {
	return untilError(
		p.useAccessLog, p.useStateFile, p.useGossip, p.useACME, p.useUpstreams, p.useListeners, p.useReadiness, p.useHookGate, p.useDelivery,
		p.useMaintenance, p.useSockets, p.useAdmin, p.useDestinations, p.useAutoReload,
	)
}

// first reports whether the process has had no configuration yet.
func (p *planner) first() bool { return p.old.config == nil }

// taken returns the inherited sockets that one of the two generations has.
func (p *planner) taken() []*sockets.Inherited { return slices.Concat(p.g.inUse(), p.old.inUse()) }

func untilError(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
