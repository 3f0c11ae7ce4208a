package announce

import (
	"cmp"
	"net"
	"reflect"
	"slices"

	"github.com/mqedge/mqedge/discovery/gossip"
)

// entry is an endpoint with its origin and health.
type entry struct {
	Endpoint
	container string // its name; "" = the configuration file
	run       string // of the container, see runOf
	note      string // a hint about the address, for operators
	refused   string // why it cannot be announced; "" if it can

	// Guarded by Announcer.mu.
	docker  containerState
	health  healthState
	failure string // of the latest check; "" if it succeeded
}

// endpointKey identifies an entry of this host.
type endpointKey struct{ service, addr string }

// key uses the address as configured; see also [Announcer.reached].
func (e *entry) key() endpointKey { return endpointKey{e.Service, e.Addr} }

// same reports whether two entries differ only in their health and in the state of their container.
func (e *entry) same(other *entry) bool {
	return e.container == other.container && e.run == other.run && e.note == other.note && e.refused == other.refused &&
		reflect.DeepEqual(e.Endpoint, other.Endpoint)
}

func (e *entry) origin() string {
	if e.container != "" {
		return "container " + e.container
	}
	return "gossip.announce in the configuration file"
}

// wanted returns new entries for everything that should be announced. a.mu is held.
func (a *Announcer) wanted() []*entry {
	var accepted, refused []*entry
	taken := make(map[endpointKey]string) // origins
	accept := func(e *entry) {
		accepted = append(accepted, e)
		if at := a.reached(e); taken[at] == "" {
			taken[at] = e.origin()
		}
	}
	for _, one := range a.config.Endpoints {
		accept(&entry{Endpoint: one})
	}
	for _, c := range a.containers {
		for _, o := range c.Endpoints {
			e := a.ofContainer(c, o)
			if e.refused = a.refuse(e, taken[a.reached(e)], len(accepted)); e.refused != "" {
				refused = append(refused, e)
				continue
			}
			accept(e)
		}
	}
	return append(accepted, refused...)
}

// refuse returns why an endpoint of a container cannot be announced, or "". The node would otherwise refuse all endpoints together.
func (a *Announcer) refuse(e *entry, takenBy string, accepted int) string {
	if err := a.config.Node.Accepts(e.Announcement); err != nil {
		return err.Error()
	}
	if takenBy != "" {
		return "the endpoint is already announced by " + takenBy
	}
	if accepted >= gossip.MaxAnnouncements {
		return "this host already announces the maximum number of endpoints"
	}
	return ""
}

// resume returns the successor of the entries that had the same key before: one of them if nothing has changed, or else next. What is
// announced stays announced until a check fails, even if the check is new. a.mu is held.
func (a *Announcer) resume(next *entry, before []*entry) *entry {
	if i := slices.IndexFunc(before, next.same); i >= 0 {
		return before[i]
	}
	switch {
	case next.refused != "":
		if !slices.ContainsFunc(before, func(b *entry) bool { return b.container == next.container && b.refused == next.refused }) {
			a.log.Warn("container cannot be announced", "container", next.container, "service", next.Service, "address", next.Addr, "reason", next.refused)
		}
	case next.Check.Type == "none":
		next.health.announced = true
	default:
		if i := slices.IndexFunc(before, func(b *entry) bool { return b.run == next.run && b.refused == "" }); i >= 0 {
			next.health, next.failure = before[i].health, before[i].failure
		}
	}
	return next
}

// reached returns the address at which others reach an endpoint. a.mu is held.
func (a *Announcer) reached(e *entry) endpointKey {
	return endpointKey{e.Service, cmp.Or(a.resolve(e.Addr), e.Addr)}
}

// resolve replaces an empty host by the address of this host. It returns "" while that is unknown. a.mu is held.
func (a *Announcer) resolve(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host != "" {
		return addr
	}
	own := a.config.Node.Addr()
	if !own.IsValid() {
		return ""
	}
	return net.JoinHostPort(own.Addr().String(), port)
}
