package intent

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/locate"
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
	Over  string `json:"over,omitempty"` // Without it, each edge uses its own drain.over.
	Keep  bool   `json:"keep,omitempty"`
	Force bool   `json:"force,omitempty"`
	// Guarded is set if the command has left its upstream another endpoint. The clients then wait for one that works, even if that one disappears.
	Guarded bool `json:"guarded,omitempty"`

	// These describe the endpoint as the command has found it.
	Name   string `json:"name,omitempty"`
	Node   string `json:"node,omitempty"`
	Pod    string `json:"pod,omitempty"` // Its UID.
	Source string `json:"source,omitempty"`
	Unique bool   `json:"unique,omitempty"` // The name and the node identify it in its upstream, so the drain can follow it to another address.
	// DrainedWithHost is set for an endpoint without a name that is drained only because it has the address of a drained host. It is the name of that host.
	DrainedWithHost string `json:"beside,omitempty"`
	// Machine identifies the host of the commanding edge, if it has drained a node at a loopback address.
	Machine uint32 `json:"machine,omitempty"`

	Hosts  []string `json:"hosts,omitempty"`  // The keys of the groups that this drain is part of.
	Former []string `json:"former,omitempty"` // Former names of the upstream, which other edges may still use.
	// SkippedUpstreams are the other upstreams that had the address, and in which the command did not drain it. It is nil in the records of released versions.
	SkippedUpstreams []string `json:"spared,omitzero"`

	Addresses string `json:"addresses,omitempty"` // For a host, as in [Target].
	pin
}

// drainRecord is a decoded drain, or its deletion.
type drainRecord struct {
	records.Record
	drainValue
	live bool // The drain is in force: it is not a deletion, and has not expired.

	// For the drain of an endpoint.
	place Place
	moved bool // The endpoint has another address now.

	// For the drain of a group.
	includes func(Subject) bool
	pods     []string // The pods that the command has found there.
}

func (r *drainRecord) subject() Subject { return Subject{r.place, r.Name, r.Node} }

// isPartOf reports whether the record is a drain in force that was written for the group with this key.
func (r *drainRecord) isPartOf(group string) bool { return r.live && slices.Contains(r.Hosts, group) }

// Drain is a drain by hand.
type Drain struct {
	Reason string // As the status shows it.
	Over   time.Duration
	Keep   bool // Its clients stay connected.
	Force  bool // As in [How].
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
	former  names              // The former names of the upstreams. Each upstream of the configuration has an entry.
	renamed Successors         // The reverse of former.
	added   map[string]uint64  // As in [nameValue], by upstream.
	changed uint64             // The stamp of the latest change of the upstreams.
	book    Book               // Without the store and the pools.

	locator func() locate.Map // As in [View].
	indexed sync.Once
	index   *sockets // Use [Drains.sockets].
	inForce bool     // Something is drained. Deletions alone are not worth building that index.
}

// drains decodes and indexes the records of all drains.
func (b *Book) drains() *Drains {
	d := &Drains{listed: b.View.endpoints(), former: b.names(kindUpstream), book: Book{View: View{Member: b.View.Member, Over: b.View.Over}}}
	d.renamed = d.former.successors()
	d.locator = b.View.Locate
	for _, r := range b.list(KindDrain) {
		if place, ok := parsePlace(r.Key); ok {
			d.endpoints = append(d.endpoints, drainRecord{Record: r, drainValue: decode[drainValue](r), place: place, live: r.Applies(b.Now)})
		}
	}
	if len(d.endpoints) > 0 {
		d.added, d.changed = b.upstreamChanges()
		d.indexEndpoints()
	}
	for _, r := range b.list(KindHostDrain) {
		d.addGroup(r, b.Now)
	}
	return d
}

// indexEndpoints indexes each drain of an endpoint by its address, and also by what finds the endpoint at another address: its pod, or else its label.
func (d *Drains) indexEndpoints() {
	d.byAddress = make(map[string][]*drainRecord)
	d.byPod = make(map[string][]*drainRecord)
	d.away = make(map[label][]*drainRecord)
	for i := range d.endpoints {
		r := &d.endpoints[i]
		d.inForce = d.inForce || r.live
		d.byAddress[r.place.Address] = append(d.byAddress[r.place.Address], r)
		if r.Pod != "" {
			d.byPod[r.Pod] = append(d.byPod[r.Pod], r)
		} else if r.live {
			d.locate(r)
		}
	}
}

// addGroup adds the drain of a host or a node, or its deletion. It skips a drain that has no part left, because all its endpoints have been enabled.
func (d *Drains) addGroup(r records.Record, now time.Time) {
	group := drainRecord{Record: r, drainValue: decode[drainValue](r), live: r.Applies(now)}
	if group.live {
		parts := d.partsOf(r)
		if len(parts) == 0 {
			return
		}
		group.pods = podsOf(parts)
	}
	if t := groupOf(r.Key, group.Addresses); d.inForce {
		group.includes = d.membersWithAliases(t)
	} else {
		group.includes = d.members(t)
	}
	d.groups = append(d.groups, group)
}

// podsOf returns the UIDs of the pods that some drains of endpoints were given for. It returns nil if none was given for a pod.
func podsOf(drains []records.Record) (pods []string) {
	for _, r := range drains {
		if pod := decode[drainValue](r).Pod; pod != "" {
			pods = append(pods, pod)
		}
	}
	return pods
}

// partsOf returns the drains of endpoints that keep the drain of a group in force.
func (d *Drains) partsOf(group records.Record) (parts []records.Record) {
	for _, r := range d.endpoints {
		if r.Local == group.Local && r.isPartOf(group.Key) {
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
	drain.Force = r.Force
	if over, err := time.ParseDuration(r.Over); err == nil && over >= 0 {
		drain.Over = over
	}
	return drain, true
}

// EnabledAfter reports whether a command with a later stamp has enabled an endpoint.
func (d *Drains) EnabledAfter(e Subject, stamp uint64) bool {
	r := d.deciding(e)
	enabled := r != nil && !r.live
	return enabled && r.Stamp > stamp
}

// ForAnother reports whether a command is not about an endpoint that its target means now. The endpoint may only have taken the address or the name of
// the drained one, or be in an upstream that the command has skipped and that has been deleted since.
func (d *Drains) ForAnother(c Command, e Subject) bool {
	kind, key := c.Target.record()
	return slices.ContainsFunc(slices.Concat(d.endpoints, d.groups), func(r drainRecord) bool {
		ofCommand := r.Kind == kind && r.Key == key && r.Stamp >= c.Stamp // A later record with the same key also counts.
		skipped := slices.Contains(r.SkippedUpstreams, e.Upstream)
		return ofCommand && (skipped || d.isOtherEndpoint(&r, e))
	})
}

// deciding returns the latest command about an endpoint, unless this edge has a pinned drain of it. It returns nil if there is no command.
func (d *Drains) deciding(e Subject) *drainRecord {
	var local, shared *drainRecord
	for _, r := range d.about(e) {
		if r.Local {
			local = laterOf(local, r)
		} else {
			shared = laterOf(shared, r)
		}
	}
	switch {
	case local == nil:
		return shared
	case shared == nil:
		return local
	}
	pinnedHere := local.live && local.Pinned
	if pinnedHere || replaces(local.Record, shared.Record) {
		return local
	}
	return shared
}

// laterOf returns the later of two records. The first may be nil.
func laterOf(latest, r *drainRecord) *drainRecord {
	if latest == nil || r.After(latest.Record) {
		return r
	}
	return latest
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
		mayReturn := !present[r] && r.Pod == ""
		if !r.live || !mayReturn {
			continue
		}
		alreadyListed := len(gone) > 0 && gone[len(gone)-1].Place == r.place // A local record follows the shared one with the same key.
		if alreadyListed {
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
			b.prolongDrainsOf(e.subject(u.Name), d)
		}
	}
}

// prolongDrainsOf prolongs the drains and the deletions that concern an endpoint. It lets the deletions expire once they have no drain to override.
// The drain of a group is prolonged with all its parts, because it ends with the last of them.
func (b *Book) prolongDrainsOf(e Subject, d *Drains) {
	about := d.about(e)
	hasDrain := slices.ContainsFunc(about, func(r *drainRecord) bool { return r.live })
	if !hasDrain {
		return
	}
	for _, r := range about {
		expired := !r.live && !r.Deleted
		if expired {
			continue
		}
		b.prolong(r.Record, drainTTL)
		if r.live && r.Kind == KindHostDrain {
			for _, part := range d.partsOf(r.Record) {
				b.prolong(part, drainTTL)
			}
		}
	}
}
