package gossip

import (
	"net/netip"
	"time"
)

// views keeps a view, the list of endpoints, for each service, and notifies the service's watchers when it changes. Views are computed
// from the catalog's sets; a set is all announcements of one gossip member. Node.mu guards views, except for watchers, which has a lock.
type views struct {
	catalog  *catalog
	schedule *schedule

	byService map[string]*view
	watchers  watchers
}

// refreshIfDue returns the time of the next refresh, or zero if none is scheduled.
func (vs *views) refreshIfDue(now time.Time) time.Time {
	if due := vs.schedule.refreshAt; !due.IsZero() && !now.Before(due) {
		vs.refresh(now)
	}
	return vs.schedule.refreshAt
}

// refresh rebuilds the views that may have changed, and notifies watchers.
func (vs *views) refresh(now time.Time) {
	vs.schedule.refreshAt = time.Time{}
	for service := range vs.catalog.dirtyServices {
		v := vs.byService[service]
		if v == nil && vs.watchers.any(service) {
			vs.forService(service, now)
			vs.watchers.notify(service)
		}
		if v != nil && v.rebuild(vs.catalog, now) {
			vs.watchers.notify(service)
		}
	}
	clear(vs.catalog.dirtyServices)
}

// forService returns the view of a service, and creates it when it is first needed. If a new view has endpoints, the watchers are notified
// here, because a later refresh would find no difference.
func (vs *views) forService(service string, now time.Time) *view {
	v := vs.byService[service]
	if v == nil {
		v = newView(service)
		vs.byService[service] = v
		if v.rebuild(vs.catalog, now) {
			vs.watchers.notify(service)
		}
	}
	return v
}

// expire frees the empty views, and schedules a refresh for those that change because time has passed or the catalog has dropped a set.
func (vs *views) expire(now time.Time) {
	for service, v := range vs.byService {
		if len(v.current)+len(v.histories) == 0 {
			delete(vs.byService, service) // it is created again when needed
		}
		if !v.rebuildAt.IsZero() && !now.Before(v.rebuildAt) {
			vs.catalog.dirtyServices[service] = true
		}
	}
	if len(vs.catalog.dirtyServices) > 0 {
		vs.schedule.noteChange(now, immediately)
	}
}

// updateSuspect applies a call of [Node.Failed] or [Node.Works] to an endpoint's history, which is what the view remembers of it. It does
// nothing unless the view lists the endpoint as Suspected: all its announcers are dead.
func (vs *views) updateSuspect(service, addr string, update func(*history)) {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return // The endpoint is not from gossip, whose addresses are all IP:port.
	}
	v := vs.byService[service]
	if v == nil {
		return
	}
	if h := v.histories[parsed]; h != nil && h.active && h.last.State == Suspected {
		update(h)
		vs.catalog.dirtyServices[service] = true
		vs.schedule.noteChange(time.Now(), immediately)
	}
}

// originsOfSuspects returns the names of the members whose endpoints a watcher uses although no live member announces them.
func (vs *views) originsOfSuspects() map[string]bool {
	origins := make(map[string]bool)
	for service, v := range vs.byService {
		for _, e := range v.current {
			if !e.Suspect() || !vs.watchers.any(service) {
				continue
			}
			for _, origin := range e.Announced {
				origins[origin] = true
			}
		}
	}
	return origins
}

// needsSet reports whether a dead member's set must be kept: one of its endpoints has worked recently, or one of its services has no live
// announcer. Losing contact with all agents must not empty a pool.
func (vs *views) needsSet(s *set, now time.Time) bool {
	for _, a := range s.announcements {
		v := vs.forService(a.service, now)
		if !v.anyPresent {
			return true
		}
		if h := v.histories[a.addr]; h != nil && now.Sub(h.workedAt) < vs.catalog.suspectLimit {
			return true
		}
	}
	return false
}
