package gossip

import (
	"net/netip"
	"time"
)

// views keeps a view of each service in step with the catalog, and notifies the watchers of a service when its endpoints change. Node.mu
// guards it, except for watchers, which has its own lock.
type views struct {
	catalog  *catalog
	schedule *schedule

	byService map[string]*view
	watchers  watchers
}

// refreshIfDue returns when to call it again, or zero if no refresh is scheduled.
func (vs *views) refreshIfDue(now time.Time) time.Time {
	if due := vs.schedule.refreshAt; !due.IsZero() && !now.Before(due) {
		vs.refresh(now)
	}
	return vs.schedule.refreshAt
}

// refresh rebuilds the views that may have changed, and notifies watchers.
func (vs *views) refresh(now time.Time) {
	vs.schedule.refreshAt = time.Time{}
	for service := range vs.catalog.dirty {
		v := vs.byService[service]
		if v == nil && vs.watchers.any(service) {
			vs.forService(service, now)
			vs.watchers.notify(service)
		}
		if v != nil && v.rebuild(vs.catalog, now) {
			vs.watchers.notify(service)
		}
	}
	clear(vs.catalog.dirty)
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
		if !v.due.IsZero() && !now.Before(v.due) {
			vs.catalog.dirty[service] = true
		}
	}
	if len(vs.catalog.dirty) > 0 {
		vs.schedule.noteChange(now, 0)
	}
}

// report records what the data path says about an endpoint. It only matters while the endpoint is suspected, and is otherwise ignored.
func (vs *views) report(service, addr string, set func(*history)) {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return // not from gossip: its addresses are all IP:port
	}
	v := vs.byService[service]
	if v == nil {
		return
	}
	if s := v.histories[parsed]; s != nil && s.in && s.last.State == Suspected {
		set(s)
		vs.catalog.dirty[service] = true
		vs.schedule.noteChange(time.Now(), 0)
	}
}

// need reports whether the set of a dead node must be kept. That is so if one of its services has no live announcer, because silence must
// not empty a pool, or if one of its endpoints is known to work.
func (vs *views) need(s *set, now time.Time) bool {
	for _, o := range s.announcements {
		v := vs.forService(o.service, now)
		if !v.present {
			return true
		}
		if seen := v.histories[o.addr]; seen != nil && now.Sub(seen.worked) < vs.catalog.limit {
			return true
		}
	}
	return false
}
