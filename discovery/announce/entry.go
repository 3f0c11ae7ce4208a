package announce

import (
	"cmp"
	"net"
	"reflect"
	"slices"

	"github.com/mqedge/mqedge/discovery/gossip"
)

// entry is an endpoint that this host is asked to announce, with its origin and health.
type entry struct {
	Endpoint
	container string // The container's name, or "" for an endpoint from the configuration file.
	runID     string // Changes when the container restarts; see runOf.
	note      string // A hint about the address, for operators.
	refusal   string // Why the endpoint cannot be announced, or "".

	// Guarded by Announcer.mu.
	docker     containerState
	health     healthState
	checkError string // The latest check's error, or "".
}

// endpointKey identifies an entry of this host.
type endpointKey struct{ service, addr string }

// key uses the address as configured; see also [Announcer.resolvedKey].
func (e *entry) key() endpointKey { return endpointKey{e.Service, e.Addr} }

// sameDefinition reports whether two entries differ only in their health and in the state of their container.
func (e *entry) sameDefinition(other *entry) bool {
	return e.container == other.container && e.runID == other.runID && e.note == other.note && e.refusal == other.refusal &&
		reflect.DeepEqual(e.Endpoint, other.Endpoint)
}

func (e *entry) origin() string {
	if e.container != "" {
		return "container " + e.container
	}
	return "gossip.announce in the configuration file"
}

// buildEntries returns new entries for the endpoints of the configuration file and the containers. Refused ones come last. a.mu is held.
func (a *Announcer) buildEntries() []*entry {
	var accepted, refused []*entry
	originByKey := make(map[endpointKey]string)
	accept := func(e *entry) {
		accepted = append(accepted, e)
		if key := a.resolvedKey(e); originByKey[key] == "" {
			originByKey[key] = e.origin()
		}
	}
	for _, endpoint := range a.config.Endpoints {
		accept(&entry{Endpoint: endpoint})
	}
	for _, c := range a.containers {
		for _, endpoint := range c.Endpoints {
			e := a.containerEntry(c, endpoint)
			if e.refusal = a.refusalReason(e, originByKey[a.resolvedKey(e)], len(accepted)); e.refusal != "" {
				refused = append(refused, e)
				continue
			}
			accept(e)
		}
	}
	return append(accepted, refused...)
}

// refusalReason returns why a container's endpoint cannot be announced, or "". Such endpoints must be filtered out, because
// [gossip.Node.Announce] rejects the whole list if one announcement is invalid.
func (a *Announcer) refusalReason(e *entry, takenBy string, acceptedCount int) string {
	if err := a.config.Node.Accepts(e.Announcement); err != nil {
		return err.Error()
	}
	if takenBy != "" {
		return "the endpoint is already announced by " + takenBy
	}
	if acceptedCount >= gossip.MaxAnnouncements {
		return "this host already announces the maximum number of endpoints"
	}
	return ""
}

// carryOverHealth keeps a reload or a Docker update from withdrawing an announced endpoint. previous has the old entries with next's key.
// If one of them is unchanged, it is returned, so that its check keeps running. Otherwise the result is next, which inherits the old health
// state, even if its check is new, unless it is refused, has no check, or its container has restarted. a.mu is held.
func (a *Announcer) carryOverHealth(next *entry, previous []*entry) *entry {
	if i := slices.IndexFunc(previous, next.sameDefinition); i >= 0 {
		return previous[i]
	}
	switch {
	case next.refusal != "":
		if !slices.ContainsFunc(previous, func(b *entry) bool { return b.container == next.container && b.refusal == next.refusal }) {
			a.log.Warn("container cannot be announced",
				"container", next.container, "service", next.Service, "address", next.Addr, "reason", next.refusal)
		}
	case next.Check.Type == "none":
		next.health.announced = true
	default:
		if i := slices.IndexFunc(previous, func(b *entry) bool { return b.runID == next.runID && b.refusal == "" }); i >= 0 {
			next.health, next.checkError = previous[i].health, previous[i].checkError
		}
	}
	return next
}

// resolvedKey is like [entry.key], but fills in an empty host once this host's address is known. a.mu is held.
func (a *Announcer) resolvedKey(e *entry) endpointKey {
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
