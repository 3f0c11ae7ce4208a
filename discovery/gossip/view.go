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

	// An endpoint that appears for the fourth time within a minute is held back for 10 s after it last appeared. The time doubles with
	// each further appearance, until there has been none for flapMemory.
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
	Suspected              // all members that announced it are dead; it may still work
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
	Tags      map[string]string
	Facts     map[string]string
	Announced []string // names of the members that announce or announced it; sorted
	Host      string   // the host of the member whose announcement counts

	addr netip.AddrPort
}

// Suspect reports whether the data path should decide about the endpoint: see [Node.Failed] and [Node.Works].
func (e Endpoint) Suspect() bool { return e.State == Suspected }

func (e Endpoint) equal(o Endpoint) bool {
	return e.Endpoint == o.Endpoint && e.State == o.State && e.Health == o.Health && e.Held == o.Held && e.Host == o.Host &&
		maps.Equal(e.Tags, o.Tags) && maps.Equal(e.Facts, o.Facts) && slices.Equal(e.Announced, o.Announced)
}

// view is the endpoints of one service, with the history that is needed to evaluate changes.
type view struct {
	service   string
	current   []Endpoint // sorted by address; immutable
	present   bool       // at least one is Present
	histories map[netip.AddrPort]*history
	due       time.Time // when to rebuild even without news; zero means never
}

// history is what a view remembers of one address.
type history struct {
	last     Endpoint // the latest state in the set
	in       bool
	leftAt   time.Time // when it was withdrawn, while it is listed as Left
	appeared []time.Time
	held     time.Time     // held back until then
	hold     time.Duration // the latest duration of holding it back
	failed   bool          // reported by the data path
	expired  bool          // it was suspected and given up; only an announcement restores it
	worked   time.Time     // when the data path last reported that it works
}

func newView(service string) *view {
	return &view{service: service, histories: make(map[netip.AddrPort]*history)}
}

// rebuild updates current and reports whether it changed.
func (v *view) rebuild(c *catalog, now time.Time) bool {
	v.due = time.Time{}
	merged := merge(c, v.service)
	v.present = false
	for _, m := range merged {
		v.present = v.present || m.State == Present
	}
	var next []Endpoint
	for addr, m := range merged {
		s := v.histories[addr]
		if s == nil {
			s = &history{}
			v.histories[addr] = s
		}
		if m.State == Present {
			s.failed, s.expired = false, false
		} else if v.present && (s.failed || !v.within(later(m.lastAlive, s.worked), c.limit, now)) {
			s.expired = true
		}
		if s.expired || m.hasLeftLoopback(merged) {
			s.in = false // It is not listed as Left, so its clients stay.
			continue
		}
		s.appear(now)
		m.Endpoint.Held = now.Before(s.held)
		if m.Endpoint.Held {
			v.at(s.held)
		}
		s.last, s.leftAt = m.Endpoint, time.Time{}
		next = append(next, m.Endpoint)
	}
	for addr, s := range v.histories {
		if _, still := merged[addr]; still {
			continue
		}
		if s.in {
			s.in, s.failed, s.leftAt, s.worked = false, false, now, time.Time{}
		}
		if !s.leftAt.IsZero() && v.within(s.leftAt, leftShown, now) {
			gone := s.last
			gone.State, gone.Held = Left, false
			next = append(next, gone)
		} else if len(s.appeared) == 0 || !v.within(s.appeared[len(s.appeared)-1], flapMemory, now) {
			delete(v.histories, addr)
		}
	}
	slices.SortFunc(next, func(a, b Endpoint) int { return a.addr.Compare(b.addr) })
	if slices.EqualFunc(next, v.current, Endpoint.equal) {
		return false
	}
	v.current = next
	return true
}

// within reports whether less than d has passed since t. If so, it schedules a rebuild for the time when it has.
func (v *view) within(t time.Time, d time.Duration, now time.Time) bool {
	until := t.Add(d)
	if now.Before(until) {
		v.at(until)
		return true
	}
	return false
}

func (v *view) at(t time.Time) {
	if v.due.IsZero() || t.Before(v.due) {
		v.due = t
	}
}

// appear counts appearances, and holds the endpoint back if there are too many.
func (s *history) appear(now time.Time) {
	if s.in {
		return
	}
	s.in = true
	if n := len(s.appeared); n > 0 && now.Sub(s.appeared[n-1]) > flapMemory {
		s.appeared, s.hold = nil, 0
	}
	s.appeared = append(s.appeared, now)
	if len(s.appeared) <= maxFlaps {
		return
	}
	s.appeared = s.appeared[1:]
	if now.Sub(s.appeared[0]) <= flapWindow || now.Before(s.held) {
		s.hold = min(max(2*s.hold, minHold), maxHold)
		s.held = now.Add(s.hold)
	}
}

// mergedEndpoint is an Endpoint with the time at which one of its announcers was last alive, if none is.
type mergedEndpoint struct {
	Endpoint
	lastAlive time.Time
}

// merge combines all announcements of an address to one endpoint.
func merge(c *catalog, service string) map[netip.AddrPort]mergedEndpoint {
	type candidate struct {
		mergedEndpoint
		announcement announcement
		origin       string
	}
	best := make(map[netip.AddrPort]candidate)
	add := func(s *set, o announcement, state State) {
		next := candidate{origin: s.origin, announcement: o}
		next.State, next.lastAlive = state, s.lastAlive
		before, known := best[o.addr]
		if known && before.State < next.State { // announcements of live members take precedence
			return
		}
		if !known || next.State < before.State {
			next.Announced = []string{s.origin}
			best[o.addr] = next
			return
		}
		announced := append(before.Announced, s.origin)
		heard := later(before.lastAlive, s.lastAlive)
		if c := cmp.Or(cmp.Compare(healthPriority(next.announcement.health), healthPriority(before.announcement.health)),
			strings.Compare(next.origin, before.origin)); c > 0 {
			next = before
		}
		next.Announced, next.lastAlive = announced, heard
		best[o.addr] = next
	}
	consider := func(s *set, same bool, state State) {
		for p, o := range s.announcements {
			if p.service != service {
				continue
			}
			if reason := c.allow.endpoint(o.addr, same); reason != "" {
				c.refusals.addOnce(reason, o.addr.String()+" announced by "+s.origin)
				continue
			}
			add(s, o, state)
		}
	}
	if !c.own.left {
		consider(&c.own.set, true, Present)
	}
	for _, s := range c.sets {
		if s.left || c.superseded(s) {
			continue
		}
		state, same := Suspected, c.ownAddr.Addr().IsLoopback()
		if m := c.members[s.origin]; m != nil {
			same = m.Addr.Addr().IsLoopback() && !m.Foreign
			if m.Alive {
				state = Present
			}
		}
		consider(s, same, state)
	}
	merged := make(map[netip.AddrPort]mergedEndpoint, len(best))
	for addr, b := range best {
		m := b.mergedEndpoint
		m.Endpoint.Endpoint = balancer.Endpoint{Addr: addr.String(), Weight: b.announcement.weight, Source: "gossip"}
		m.addr = addr
		m.Host, _, _ = cutName(b.origin)
		m.Health, m.Tags, m.Facts = b.announcement.health, b.announcement.tags, b.announcement.facts
		slices.Sort(m.Announced)
		merged[addr] = m
	}
	return merged
}

// healthPriority orders differing reports on an endpoint: draining is the endpoint's own statement, and a member that cannot reach it may be
// the only one.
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
	for _, set := range [][]balancer.Endpoint{good, down, held} {
		if len(set) > 0 {
			return set
		}
	}
	return nil
}
