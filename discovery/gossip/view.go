package gossip

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

const (
	// leftShown is how long a withdrawn endpoint is listed as Left.
	leftShown = time.Minute

	// An endpoint that keeps appearing and disappearing is held back: it is not used for a while. A hold starts when it has appeared more
	// than maxFlaps times within flapWindow, or appears during a hold. Holds double from minHold to maxHold. The count and the length of
	// the hold are reset after flapMemory without an appearance.
	flapWindow = time.Minute
	maxFlaps   = 3
	minHold    = 10 * time.Second
	maxHold    = 2 * time.Minute
	flapMemory = 5 * time.Minute
)

// State is whether an endpoint is announced.
type State uint8

const (
	Present   State = iota // a live member announces it
	Suspected              // all members that announced it are dead or stopped; it may still work
	Left                   // withdrawn: no new connections
)

func (s State) String() string {
	switch s {
	case Present:
		return "present"
	case Suspected:
		return "suspected"
	default:
		return "left"
	}
}

// Endpoint is an endpoint of a service, merged from all its announcements. Its maps are shared: do not change them.
type Endpoint struct {
	balancer.Endpoint
	State     State
	Health    Health
	Held      bool // it appeared and disappeared too often, and is not used for a while
	Stopped   bool // it is Suspected, and the member whose announcement counts was stopped
	Tags      map[string]string
	Facts     map[string]string
	Announced []string // names of the members that announce or announced it; sorted
	Host      string   // the host of the member whose announcement counts

	addr netip.AddrPort
}

// Suspect reports whether all members that announced the endpoint are dead. The edge must then find out itself whether the endpoint
// works, and call [Node.Failed] or [Node.Works].
func (e Endpoint) Suspect() bool { return e.State == Suspected }

func (e Endpoint) equal(o Endpoint) bool {
	return e.Endpoint == o.Endpoint && e.State == o.State && e.Health == o.Health && e.Held == o.Held && e.Host == o.Host &&
		e.Stopped == o.Stopped && maps.Equal(e.Tags, o.Tags) && maps.Equal(e.Facts, o.Facts) && slices.Equal(e.Announced, o.Announced)
}

// view is the list of one service's endpoints, computed from the catalog's sets (each gossip member's announcements). Its histories let it
// expire suspected endpoints, hold back flapping ones, and list withdrawn ones as Left.
type view struct {
	service    string
	current    []Endpoint // Sorted by address, and immutable.
	anyPresent bool
	histories  map[netip.AddrPort]*history
	rebuildAt  time.Time // When to rebuild even if the catalog is unchanged. Zero means never.
}

// history is what a view remembers of one address.
type history struct {
	last        Endpoint  // Its state when last active.
	active      bool      // The view lists it as Present or Suspected.
	leftAt      time.Time // When it was withdrawn, or zero.
	appearances []time.Time
	heldUntil   time.Time
	hold        time.Duration // The length of the latest hold.
	failed      bool          // The edge could not use it while it was suspected.
	expired     bool          // It was suspected and then removed. Only a live announcer brings it back.
	workedAt    time.Time     // When the edge could last use it while it was suspected.
}

func newView(service string) *view {
	return &view{service: service, histories: make(map[netip.AddrPort]*history)}
}

// rebuild updates current and reports whether it changed.
func (v *view) rebuild(c *catalog, now time.Time) bool {
	v.rebuildAt = time.Time{}
	merged := mergeAnnouncements(c, v.service)
	v.anyPresent = false
	for _, m := range merged {
		v.anyPresent = v.anyPresent || m.State == Present
	}
	var next []Endpoint
	for addr, m := range merged {
		h := v.histories[addr]
		if h == nil {
			h = &history{}
			v.histories[addr] = h
		}
		lastSignOfLife := later(m.lastAlive, h.workedAt)
		// No pool uses an endpoint that is down or draining, so nothing else would show that the node of a retired host is gone.
		isRetired := m.Stopped && (h.failed || m.Health != Up)
		if m.State == Present {
			h.failed, h.expired = false, false
		} else if isRetired || v.anyPresent && (h.failed || v.hasElapsed(lastSignOfLife, c.suspectLimit, now)) {
			// A suspected endpoint expires if it has failed, or has shown no sign of life for suspectLimit. Unless its member has said
			// that it stops, another endpoint must be Present, so that losing contact with all announcers does not empty the pool.
			h.expired = true
		}
		// A dead member's loopback endpoint is obsolete once its host announces the same port at another address.
		if h.expired || m.movedOffLoopback(merged) {
			h.active = false // Omit it instead of listing it as Left, which would make the edge move its clients.
			continue
		}
		h.activate(now)
		m.Endpoint.Held = now.Before(h.heldUntil)
		if m.Endpoint.Held {
			v.scheduleRebuild(h.heldUntil)
		}
		h.last, h.leftAt = m.Endpoint, time.Time{}
		next = append(next, m.Endpoint)
	}
	for addr, h := range v.histories {
		if _, stillAnnounced := merged[addr]; stillAnnounced {
			continue
		}
		if h.active {
			h.active, h.failed, h.leftAt, h.workedAt = false, false, now, time.Time{}
		}
		recentlyWithdrawn := !h.leftAt.IsZero() && !v.hasElapsed(h.leftAt, leftShown, now)
		if recentlyWithdrawn {
			gone := h.last
			gone.State, gone.Held = Left, false
			next = append(next, gone)
		} else if len(h.appearances) == 0 || v.hasElapsed(h.appearances[len(h.appearances)-1], flapMemory, now) {
			delete(v.histories, addr) // It is no longer needed to detect flapping.
		}
	}
	slices.SortFunc(next, func(a, b Endpoint) int { return a.addr.Compare(b.addr) })
	if slices.EqualFunc(next, v.current, Endpoint.equal) {
		return false
	}
	v.current = next
	return true
}

// hasElapsed reports whether d has passed since t. If not, it schedules a rebuild for t+d.
func (v *view) hasElapsed(t time.Time, d time.Duration, now time.Time) bool {
	until := t.Add(d)
	if now.Before(until) {
		v.scheduleRebuild(until)
		return false
	}
	return true
}

func (v *view) scheduleRebuild(t time.Time) {
	if v.rebuildAt.IsZero() || t.Before(v.rebuildAt) {
		v.rebuildAt = t
	}
}

// activate marks the endpoint active. If it was not, that counts as an appearance, and too many of those start a hold.
func (h *history) activate(now time.Time) {
	if h.active {
		return
	}
	h.active = true
	if n := len(h.appearances); n > 0 && now.Sub(h.appearances[n-1]) > flapMemory {
		h.appearances, h.hold = nil, 0
	}
	h.appearances = append(h.appearances, now)
	if len(h.appearances) <= maxFlaps {
		return
	}
	oldest := h.appearances[0]
	h.appearances = h.appearances[1:]
	if now.Sub(oldest) <= flapWindow || now.Before(h.heldUntil) {
		h.hold = min(max(2*h.hold, minHold), maxHold)
		h.heldUntil = now.Add(h.hold)
	}
}

// mergedEndpoint is an Endpoint with the time at which an announcer was last alive. That time is valid only if the endpoint is Suspected.
type mergedEndpoint struct {
	Endpoint
	lastAlive time.Time
}

// mergeAnnouncements combines a service's announcements into one endpoint per address. Of several announcements, a live member's wins, then
// the one with the lowest healthPriority, then the one whose member has the smallest name.
func mergeAnnouncements(c *catalog, service string) map[netip.AddrPort]mergedEndpoint {
	type candidate struct {
		mergedEndpoint
		announcement announcement
		origin       string
	}
	best := make(map[netip.AddrPort]candidate)
	addAnnouncement := func(s *set, a announcement, state State) {
		next := candidate{origin: s.origin, announcement: a}
		next.State, next.lastAlive = state, s.lastAlive
		previous, known := best[a.addr]
		if known && previous.State < next.State { // Present is less than Suspected.
			return
		}
		if !known || next.State < previous.State {
			next.Announced = []string{s.origin}
			best[a.addr] = next
			return
		}
		announced := append(previous.Announced, s.origin)
		lastAlive := later(previous.lastAlive, s.lastAlive)
		byHealth := cmp.Compare(healthPriority(next.announcement.health), healthPriority(previous.announcement.health))
		if cmp.Or(byHealth, strings.Compare(next.origin, previous.origin)) > 0 {
			next = previous
		}
		next.Announced, next.lastAlive = announced, lastAlive
		best[a.addr] = next
	}
	addSet := func(s *set, sameHost bool, state State) {
		for key, a := range s.announcements {
			if key.service != service {
				continue
			}
			if reason := c.allow.endpointRefusal(a.addr, sameHost); reason != "" {
				c.refusals.addOnce(reason, a.addr.String()+" announced by "+s.origin)
				continue
			}
			addAnnouncement(s, a, state)
		}
	}
	if !c.own.left {
		const sameHost = true
		addSet(&c.own.set, sameHost, Present)
	}
	for _, s := range c.sets {
		if s.left || c.isSuperseded(s) {
			continue
		}
		// Loopback endpoints are normally accepted only from this host. An unknown member is presumed local if this node advertises
		// loopback itself. A Foreign member advertises loopback, but seems to run on another host.
		state, sameHost := Suspected, c.ownAddr.Addr().IsLoopback()
		if m := c.members[s.origin]; m != nil {
			sameHost = m.Addr.Addr().IsLoopback() && !m.Foreign
			if m.Alive {
				state = Present
			}
		}
		addSet(s, sameHost, state)
	}
	merged := make(map[netip.AddrPort]mergedEndpoint, len(best))
	for addr, b := range best {
		m := b.mergedEndpoint
		m.Endpoint.Endpoint = balancer.Endpoint{Addr: addr.String(), Weight: b.announcement.weight, Source: "gossip"}
		m.addr = addr
		m.Host, m.Stopped = hostOf(b.origin), c.hasStopped(b.origin)
		m.Health, m.Tags, m.Facts = b.announcement.health, b.announcement.tags, b.announcement.facts
		slices.Sort(m.Announced)
		merged[addr] = m
	}
	return merged
}

// healthPriority ranks conflicting reports on an endpoint; the lowest wins. Draining comes first, because the endpoint itself asks for it.
// Up beats Down, because the member that reports Down may be the only one that cannot reach the endpoint.
func healthPriority(h Health) int {
	return [...]int{Draining: 0, Up: 1, Down: 2}[h]
}

// Usable returns the endpoints of a service that a pool should use. Endpoints that are held back or down are only among them if there
// are no better ones.
func Usable(endpoints []Endpoint) []balancer.Endpoint {
	var good, down, held []balancer.Endpoint
	for _, e := range endpoints {
		switch {
		case e.State == Left || e.Health == Draining:
		case e.Held:
			held = append(held, e.Endpoint)
		case e.Health == Down:
			down = append(down, e.Endpoint)
		default:
			good = append(good, e.Endpoint)
		}
	}
	for _, group := range [][]balancer.Endpoint{good, down, held} {
		if len(group) > 0 {
			return group
		}
	}
	return nil
}
