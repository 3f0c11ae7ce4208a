package discovery

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// Inventory gives a pool the endpoints of all its sources. It outlives the sources: the report of one that a reload replaces stays in use
// until its successor reports, so that a reload removes no endpoint that still exists. It is safe for concurrent use.
//
// The sources are gossip, through which hosts announce their own endpoints, and the two registries: DNS and Kubernetes.
type Inventory struct {
	pool *balancer.Pool

	mu          sync.Mutex // It is held while the pool is updated, so that updates keep their order.
	static      []balancer.Endpoint
	sources     []SourceConfig
	reports     map[string]Report // The latest report of each source, by name.
	hasReported map[string]bool   // The sources that have reported to this process since they came into use.
	changed     time.Time         // See [Inventory.Changed].
}

// State is what an [Inventory] passes on in an upgrade.
type State struct {
	Reports map[string]Report // By the name of the source.
	Changed time.Time
}

// AbsentEndpoint is an endpoint that is not in the pool, with the reason.
type AbsentEndpoint struct {
	Endpoint balancer.EndpointStatus
	Status
}

// NewInventory returns an inventory with the state of the previous process, if any. The pool gets it with the first call of Configure.
func NewInventory(pool *balancer.Pool, previous State) *Inventory {
	v := &Inventory{pool: pool, reports: make(map[string]Report), hasReported: make(map[string]bool), changed: previous.Changed}
	maps.Copy(v.reports, previous.Reports)
	return v
}

// Configure sets the endpoints of the configuration file, and the sources. sources must also have an entry, with InUse false, for each
// source that the upstream does not use, so that its old report is dropped. If an address occurs more than once, the file takes precedence,
// and then the sources in their order.
func (v *Inventory) Configure(static []balancer.Endpoint, sources []SourceConfig) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.static, v.sources = static, sources
	v.dropUnusedReports()
	v.pool.Update(v.ready())
}

// Follow runs the source that is configured under a name, and applies its reports until ctx ends. A source that this one replaces must
// have ended.
func (v *Inventory) Follow(ctx context.Context, name string, source Source) {
	source.Run(ctx, v.State().Reports[name], func(r Report) { v.Apply(name, r) })
}

// Apply replaces the report of the source that is configured under a name.
func (v *Inventory) Apply(name string, next Report) {
	v.mu.Lock()
	defer v.mu.Unlock()
	before := v.reports[name]
	isRegistry := slices.ContainsFunc(v.sources, func(s SourceConfig) bool { return s.Name == name && s.Registry })
	isChange := len(before.Ready) > 0 && !slices.Equal(before.Ready, next.Ready) // Finding the first endpoints is not a change.
	if isRegistry && isChange {
		v.changed = time.Now()
	}
	v.reports[name], v.hasReported[name] = next, true
	// Even an unchanged report of a registry may let dropUnusedReports drop the report of the registry that it replaces. Gossip often reports
	// only new statuses, which the pool does not need.
	if isRegistry || !next.HasSameEndpoints(before) {
		v.dropUnusedReports()
		v.pool.Update(v.ready())
	}
}

// Known returns every endpoint that exists: those of the pool, followed by the unready ones that are not terminating. An endpoint that has
// left the pool for good does not exist, even if it still has connections.
func (v *Inventory) Known() []balancer.Endpoint {
	v.mu.Lock()
	defer v.mu.Unlock()
	mayReturn := slices.DeleteFunc(v.unready(), func(e balancer.Endpoint) bool { return e.Terminating })
	return Merge(v.ready(), mayReturn)
}

// Absent returns the endpoints outside the pool that still have connections, or that a source reports as unready.
func (v *Inventory) Absent() (all []AbsentEndpoint) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, e := range v.outsidePool() {
		isUnready := e.Source != ""
		all = append(all, AbsentEndpoint{Endpoint: e, Status: v.explainAbsence(e.Address, isUnready)})
	}
	return all
}

// Status returns the status of an address from the first source that has one, or the zero value.
func (v *Inventory) Status(address string) Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.status(address)
}

// MemberStatus is like [Inventory.Status] for an endpoint in the pool, but ignores gossip. The caller evicts the clients of a [Withdrawn]
// endpoint. That is right if a registry says that the server is ending, but not if gossip merely stops announcing an endpoint that the file
// or another source still has.
func (v *Inventory) MemberStatus(address string) Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, source := range v.sources {
		if status, known := v.reports[source.Name].Statuses[address]; known && source.Registry {
			return status
		}
	}
	return Status{}
}

// Changed returns when the ready endpoints of a registry last changed, or zero if they never have. Automatic rebalancing waits for some
// time after that, because in a rollout one change is soon followed by the next. Only registries report rollouts.
func (v *Inventory) Changed() time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.changed
}

// State returns the latest reports, in a new map.
func (v *Inventory) State() State {
	v.mu.Lock()
	defer v.mu.Unlock()
	return State{Reports: maps.Clone(v.reports), Changed: v.changed}
}

// dropUnusedReports drops the reports of sources that are not in use. A registry's report stays until the other registries have answered:
// the DNS and Kubernetes find the same pods, so a change from one to the other must not empty the pool. It needs v.mu.
func (v *Inventory) dropUnusedReports() {
	awaitsRegistry := slices.ContainsFunc(v.sources, func(s SourceConfig) bool { return s.Registry && s.InUse() && !v.hasReported[s.Name] })
	for _, source := range v.sources {
		if source.InUse() {
			continue
		}
		delete(v.hasReported, source.Name)
		if awaitsSuccessor := source.Registry && awaitsRegistry; !awaitsSuccessor {
			delete(v.reports, source.Name)
		}
	}
}

// ready returns the endpoints for the pool. It needs v.mu.
func (v *Inventory) ready() []balancer.Endpoint {
	sets := [][]balancer.Endpoint{v.static}
	for _, source := range v.sources {
		sets = append(sets, v.reports[source.Name].Ready)
	}
	return Merge(sets...)
}

// unready returns the unready endpoints of all sources, in a new slice. It needs v.mu.
func (v *Inventory) unready() (all []balancer.Endpoint) {
	for _, source := range v.sources {
		all = append(all, v.reports[source.Name].Unready...)
	}
	return all
}

// outsidePool returns the removed endpoints that still have connections, and the unready endpoints. Only the unready ones have Source set.
// It needs v.mu.
func (v *Inventory) outsidePool() []balancer.EndpointStatus {
	absent, members := v.pool.Absent(), v.pool.Members()
	for _, e := range v.unready() {
		if slices.ContainsFunc(members, func(other balancer.Member) bool { return other.Addr == e.Addr }) {
			continue
		}
		i := slices.IndexFunc(absent, func(other balancer.EndpointStatus) bool { return other.Address == e.Addr })
		if i < 0 {
			why, drained := v.pool.DrainOf(e)
			i = len(absent)
			absent = append(absent, balancer.EndpointStatus{Address: e.Addr, Draining: drained, Drained: drained, Reason: why})
		}
		absent[i].Name, absent[i].Node, absent[i].Source = e.Name, e.Node, e.Source
	}
	return absent
}

// status needs v.mu.
func (v *Inventory) status(address string) Status {
	for _, source := range v.sources {
		if status, known := v.reports[source.Name].Statuses[address]; known {
			return status
		}
	}
	return Status{}
}

// explainAbsence returns the status of an endpoint outside the pool, even if no source has one. It needs v.mu.
func (v *Inventory) explainAbsence(address string, isUnready bool) Status {
	if status := v.status(address); status != (Status{}) {
		return status
	}
	status := Status{Absence: "removed"}
	// After a reload or an upgrade, the gossip source carries unready endpoints over without their statuses. They still exist.
	if isUnready {
		status.Presence = Announced
	}
	return status
}
