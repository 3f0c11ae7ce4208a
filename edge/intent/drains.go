package intent

import (
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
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

// drainValue is the value of a [KindDrain] record, whose key is a [Place], and of a [KindHostDrain] record, whose key is the host.
//
// The drain of a host is also written as a drain of each endpoint that the commanding edge has there, because released versions know only those. It holds for as
// long as one of them does. So it ends when an edge of any version has enabled them all.
type drainValue struct {
	Over string `json:"over,omitempty"` // Without it, each edge uses its own drain.over.
	Keep bool   `json:"keep,omitempty"`

	Name   string   `json:"name,omitempty"`   // The endpoint's name, by which it can be enabled after it has gone.
	Pod    string   `json:"pod,omitempty"`    // The UID of the endpoint's pod. The drain does not apply to another pod with its address or name.
	Hosts  []string `json:"hosts,omitempty"`  // The drains of hosts that this one is part of.
	Former []string `json:"former,omitempty"` // Former names of the upstream, which other edges may still use.
	pin
}

// drainRecord is a decoded drain, or its deletion.
type drainRecord struct {
	records.Record
	drainValue
	place Place // Zero for the drain of a host.
	live  bool
	pods  []string // For the drain of a host: the pods that the command has found there.
}

// excludes reports whether the drain belongs to other pods than this one. An endpoint whose pod is not known is never excluded.
func (r *drainRecord) excludes(pod string) bool {
	return pod != "" && (r.Pod != "" && r.Pod != pod || r.pods != nil && !slices.Contains(r.pods, pod))
}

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
	endpoints []drainRecord
	byAddress map[string][]*drainRecord
	byPod     map[string][]*drainRecord
	pods      map[Place]string // The UID of the pod that is at each place now.
	hosts     []drainRecord
	former    names
	book      Book // Without the store and the pools.
}

func (b *Book) drains() *Drains {
	d := &Drains{former: b.names(kindUpstream), book: Book{View: View{Member: b.View.Member, Over: b.View.Over}}}
	for _, r := range b.list(KindDrain) {
		if place, ok := parsePlace(r.Key); ok {
			d.endpoints = append(d.endpoints, drainRecord{Record: r, drainValue: decode[drainValue](r), place: place, live: r.Applies(b.Now)})
		}
	}
	if len(d.endpoints) > 0 {
		d.byAddress, d.byPod, d.pods = make(map[string][]*drainRecord), make(map[string][]*drainRecord), b.View.pods()
	}
	for i := range d.endpoints {
		r := &d.endpoints[i]
		d.byAddress[r.place.Address] = append(d.byAddress[r.place.Address], r)
		if r.Pod != "" {
			d.byPod[r.Pod] = append(d.byPod[r.Pod], r)
		}
	}
	for _, r := range b.list(KindHostDrain) {
		host := drainRecord{Record: r, drainValue: decode[drainValue](r), live: r.Applies(b.Now)}
		parts := d.partsOf(r)
		for _, part := range parts {
			if pod := decode[drainValue](part).Pod; pod != "" && host.live {
				host.pods = append(host.pods, pod)
			}
		}
		if !host.live || len(parts) > 0 {
			d.hosts = append(d.hosts, host)
		}
	}
	return d
}

// partsOf returns the drains of endpoints that keep the drain of a host in force.
func (d *Drains) partsOf(host records.Record) (parts []records.Record) {
	for _, r := range d.endpoints {
		if r.live && r.Local == host.Local && slices.Contains(r.Hosts, host.Key) {
			parts = append(parts, r.Record)
		}
	}
	return parts
}

// Of returns the drain of an endpoint.
func (d *Drains) Of(p Place, name string) (Drain, bool) {
	r := d.deciding(p, name)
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
func (d *Drains) EnabledAfter(p Place, name string, stamp uint64) bool {
	r := d.deciding(p, name)
	return r != nil && !r.live && r.Stamp > stamp
}

// ForAnotherPod reports whether a command has drained other pods than this one, which has got the address or the name of one of them.
func (d *Drains) ForAnotherPod(c Command, pod string) bool {
	kind, key := c.Target.record()
	return slices.ContainsFunc(slices.Concat(d.endpoints, d.hosts), func(r drainRecord) bool {
		return r.Kind == kind && r.Key == key && r.Stamp >= c.Stamp && r.excludes(pod)
	})
}

// deciding returns the latest command about an endpoint, unless this edge has a pinned drain of it. It returns nil if there is no command.
func (d *Drains) deciding(p Place, name string) *drainRecord {
	var local, shared *drainRecord
	for _, r := range d.about(p, name) {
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

// about returns all records that concern an endpoint.
func (d *Drains) about(p Place, name string) (found []*drainRecord) {
	// The connections of a removed upstream can belong to any other now, so only their address counts.
	former, configured := d.former[p.Upstream]
	pod := d.pods[p]
	for _, r := range slices.Concat(d.byAddress[p.Address], d.movedWith(pod, p.Address)) {
		if r.excludes(pod) {
			continue
		}
		if !configured || r.place.Upstream == p.Upstream || slices.Contains(former, r.place.Upstream) || slices.Contains(r.Former, p.Upstream) {
			found = append(found, r)
		}
	}
	for i := range d.hosts {
		host := &d.hosts[i]
		if onHost(p.Address, name, host.Key) && !host.excludes(pod) {
			found = append(found, host)
		}
	}
	return found
}

// movedWith returns the drains that a pod got while it had another address. Its address changes if its node restarts.
func (d *Drains) movedWith(pod, address string) []*drainRecord {
	return slices.DeleteFunc(slices.Clone(d.byPod[pod]), func(r *drainRecord) bool { return r.place.Address == address })
}

// onHost reports whether an endpoint has this host in its address, or as its name.
func onHost(address, name, host string) bool { return name == host || balancer.IsOnHost(address, host) }

// gone returns the drains whose endpoint is neither in a pool nor has connections. It leaves out those of pods, because a pod never returns.
func (d *Drains) gone(v *View) (gone []EndpointState) {
	if len(d.endpoints) == 0 || len(v.Upstreams) == 0 {
		return nil // A process without upstreams only announces endpoints.
	}
	present := make(map[*drainRecord]bool)
	for _, u := range v.Upstreams {
		for _, e := range u.Endpoints {
			for _, r := range d.about(Place{u.Name, e.Address}, e.Name) {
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
		if drain, drained := d.Of(r.place, r.Name); drained {
			gone = append(gone, EndpointState{Place: r.place, Name: r.Name, Gone: true, Drain: &drain})
		}
	}
	return gone
}

// prolongDrains prolongs the drains of the endpoints that this edge has, together with the deletions that override them.
func (b *Book) prolongDrains() {
	d := b.drains()
	for _, u := range b.View.Upstreams {
		for _, e := range u.Endpoints {
			about := d.about(Place{u.Name, e.Address}, e.Name)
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
