package intent

import (
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// drainTTL is how long a drain lasts after the last edge has lost its endpoint. Addresses that come and go would otherwise accumulate.
const drainTTL = 7 * 24 * time.Hour

// Place is an endpoint of an upstream.
type Place struct {
	Upstream string `json:"upstream"`
	Address  string `json:"address"`
}

// Key returns the key of the endpoint's records.
func (p Place) Key() string { return p.Upstream + " " + p.Address }

func parsePlace(key string) (Place, bool) {
	i := strings.LastIndexByte(key, ' ') // An address contains no space.
	if i <= 0 || i == len(key)-1 {
		return Place{}, false
	}
	return Place{key[:i], key[i+1:]}, true
}

// drainValue is the value of a [KindDrain] record, whose key is a [Place], and of a [KindHostDrain] record, which drains a group: a host or a node.
//
// The drain of a group is also written as a drain of each endpoint that the commanding edge has there, because released versions know only those. It holds for as
// long as one of these parts does. So it ends when an edge of any version has enabled them all.
type drainValue struct {
	Over string `json:"over,omitempty"` // Without it, each edge uses its own drain.over.
	Keep bool   `json:"keep,omitempty"`
	// Guarded is set if the command has left its upstream another endpoint. The clients then wait for one that works, even if that one disappears.
	Guarded bool `json:"guarded,omitempty"`

	// These describe the endpoint as the command has found it.
	Name            string `json:"name,omitempty"`
	Node            string `json:"node,omitempty"`
	Pod             string `json:"pod,omitempty"` // Its UID.
	Source          string `json:"source,omitempty"`
	Unique          bool   `json:"unique,omitempty"` // The name and the node identify it in its upstream, so the drain can follow it to another address.
	DrainedWithHost string `json:"beside,omitempty"` // It has no name, and is drained because it has the address of the host with this name.

	Hosts            []string `json:"hosts,omitempty"`  // The keys of the groups that this drain is part of.
	Former           []string `json:"former,omitempty"` // Former names of the upstream, which other edges may still use.
	SkippedUpstreams []string `json:"spared,omitzero"`  // The other upstreams that had the address. It is nil in the records of released versions.

	Addresses string `json:"addresses,omitempty"` // For a host, as in [Target].
	pin
}

// drainRecord is a decoded drain, or its deletion.
type drainRecord struct {
	records.Record
	drainValue
	live bool

	// For the drain of an endpoint.
	place Place
	moved bool // The endpoint has another address now.

	// For the drain of a group.
	includes func(Subject) bool
	pods     []string // The pods that the command has found there.
}

func (r *drainRecord) subject() Subject { return Subject{r.place, r.Name, r.Node} }

// Drain is a drain by hand.
type Drain struct {
	Reason string // As the status shows it.
	Over   time.Duration
	Keep   bool // Its clients stay connected.
	Stamp  uint64

	record *drainRecord
}

// Drains decides which endpoints are drained by hand, including endpoints that appear later. It is immutable.
type Drains struct {
	endpoints, groups []drainRecord
	byAddress         map[string][]*drainRecord
	byPod             map[string][]*drainRecord
	away              map[label][]*drainRecord // Those whose endpoint is not at its address.

	listed  map[Place]Endpoint // The endpoints of the view.
	former  names
	added   map[string]uint64 // As in [nameValue], by upstream.
	changed uint64            // The stamp of the latest change of the upstreams.
	book    Book              // Without the store and the pools.
}

func (b *Book) drains() *Drains {
	d := &Drains{listed: b.View.endpoints(), former: b.names(kindUpstream), book: Book{View: View{Member: b.View.Member, Over: b.View.Over}}}
	for _, r := range b.list(KindDrain) {
		if place, ok := parsePlace(r.Key); ok {
			d.endpoints = append(d.endpoints, drainRecord{Record: r, drainValue: decode[drainValue](r), place: place, live: r.Applies(b.Now)})
		}
	}
	if len(d.endpoints) > 0 {
		d.byAddress, d.byPod, d.away = make(map[string][]*drainRecord), make(map[string][]*drainRecord), make(map[label][]*drainRecord)
		d.added, d.changed = b.upstreamChanges()
	}
	for i := range d.endpoints {
		r := &d.endpoints[i]
		d.byAddress[r.place.Address] = append(d.byAddress[r.place.Address], r)
		if r.Pod != "" {
			d.byPod[r.Pod] = append(d.byPod[r.Pod], r)
		} else if r.live {
			d.locate(r)
		}
	}
	for _, r := range b.list(KindHostDrain) {
		group := drainRecord{Record: r, drainValue: decode[drainValue](r), live: r.Applies(b.Now)}
		parts := d.partsOf(r)
		for _, part := range parts {
			if pod := decode[drainValue](part).Pod; pod != "" && group.live {
				group.pods = append(group.pods, pod)
			}
		}
		if !group.live || len(parts) > 0 {
			group.includes = d.members(groupOf(r.Key, group.Addresses))
			d.groups = append(d.groups, group)
		}
	}
	return d
}

// partsOf returns the drains of endpoints that keep the drain of a group in force.
func (d *Drains) partsOf(group records.Record) (parts []records.Record) {
	for _, r := range d.endpoints {
		if r.live && r.Local == group.Local && slices.Contains(r.Hosts, group.Key) {
			parts = append(parts, r.Record)
		}
	}
	return parts
}

// Of returns the drain of an endpoint.
func (d *Drains) Of(e Subject) (Drain, bool) {
	r := d.deciding(e)
	if r == nil || !r.live {
		return Drain{}, false
	}
	// The text is part of the API: the dashboard offers Enable for it, and the handover state of earlier versions is parsed by it.
	drain := Drain{Reason: "drained by hand" + d.book.origin(r.Record, r.Pinned), Over: d.book.View.Over, Keep: r.Keep, Stamp: r.Stamp, record: r}
	if over, err := time.ParseDuration(r.Over); err == nil && over >= 0 {
		drain.Over = over
	}
	return drain, true
}

// EnabledAfter reports whether a command with a later stamp has enabled an endpoint.
func (d *Drains) EnabledAfter(e Subject, stamp uint64) bool {
	r := d.deciding(e)
	return r != nil && !r.live && r.Stamp > stamp
}

// ForAnother reports whether an endpoint has only taken the address or the name of one that a command has drained.
func (d *Drains) ForAnother(c Command, e Subject) bool {
	kind, key := c.Target.record()
	return slices.ContainsFunc(slices.Concat(d.endpoints, d.groups), func(r drainRecord) bool {
		return r.Kind == kind && r.Key == key && r.Stamp >= c.Stamp && d.excludes(&r, e)
	})
}

// deciding returns the latest command about an endpoint, unless this edge has a pinned drain of it. It returns nil if there is no command.
func (d *Drains) deciding(e Subject) *drainRecord {
	var local, shared *drainRecord
	for _, r := range d.about(e) {
		latest := &shared
		if r.Local {
			latest = &local
		}
		if *latest == nil || r.After((*latest).Record) {
			*latest = r
		}
	}
	if local != nil && (shared == nil || local.live && local.Pinned || replaces(local.Record, shared.Record)) {
		return local
	}
	return shared
}

// gone returns the drains whose endpoint is not in the view. It leaves out those of pods, because a pod never returns.
func (d *Drains) gone(v *View) (gone []EndpointState) {
	if len(d.endpoints) == 0 || len(v.Upstreams) == 0 {
		return nil // A process without upstreams only announces endpoints.
	}
	present := make(map[*drainRecord]bool)
	for _, u := range v.Upstreams {
		for _, e := range u.Endpoints {
			for _, r := range d.about(e.subject(u.Name)) {
				present[r] = true
			}
		}
	}
	for i := range d.endpoints {
		r := &d.endpoints[i]
		listed := len(gone) > 0 && gone[len(gone)-1].Place == r.place // A local and a shared record have the same key.
		if !r.live || r.Pod != "" || present[r] || listed {
			continue
		}
		if drain, drained := d.Of(r.subject()); drained {
			gone = append(gone, EndpointState{Place: r.place, Name: r.Name, Node: r.Node, Gone: true, Drain: &drain})
		}
	}
	return gone
}

// prolongDrains prolongs the drains of the endpoints that this edge has, together with the deletions that override them.
func (b *Book) prolongDrains() {
	d := b.drains()
	for _, u := range b.View.Upstreams {
		for _, e := range u.Endpoints {
			about := d.about(e.subject(u.Name))
			if !slices.ContainsFunc(about, func(r *drainRecord) bool { return r.live }) {
				continue
			}
			for _, r := range about {
				if r.live || r.Deleted {
					b.prolong(r.Record, drainTTL)
				}
				if r.live && r.Kind == KindHostDrain {
					for _, part := range d.partsOf(r.Record) {
						b.prolong(part, drainTTL)
					}
				}
			}
		}
	}
}
