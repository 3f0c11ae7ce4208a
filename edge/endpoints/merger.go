package endpoints

import (
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
)

// Merger gives a pool the endpoints of all its sources together. It outlives its sources: the endpoints of one that a reload
// replaces stay until its successor reports some, so that a reload removes no endpoint that still exists. It is safe for
// concurrent use.
type Merger struct {
	pool *balancer.Pool

	mu       sync.Mutex // held while the pool is updated, so that updates keep their order
	reported [sources][]balancer.Endpoint
	used     []Source      // besides the file
	answered [sources]bool // since the source is used
	dnsName  string        // The name whose endpoints are in reported.
	service  string        // The gossip service whose endpoints are in reported.
	pods     Pods
	unready  []balancer.Endpoint // announced, but not fit for the pool
	changed  time.Time           // see Changed
}

// Source is where endpoints come from. If several sources have an endpoint, the first one's settings count.
type Source int

const (
	FromFile Source = iota
	FromKubernetes
	FromDNS
	FromGossip
	sources
)

// Handover is what sources reported last, for the process that takes the place of this one.
type Handover struct {
	DNS     []balancer.Endpoint `json:"dns,omitempty"`
	DNSName string              `json:"dns_name,omitempty"`
	Gossip  []balancer.Endpoint `json:"gossip,omitempty"`
	Service string              `json:"gossip_service,omitempty"`
	Unready []balancer.Endpoint `json:"unready,omitempty"` // from gossip
	Pods    Pods                `json:"pods,omitempty"`
	Changed time.Time           `json:"endpoints_changed,omitzero"`
}

// NewMerger returns a merger that knows what the process before did. The pool gets it with the first call of Configure.
func NewMerger(pool *balancer.Pool, before Handover) *Merger {
	return &Merger{
		pool: pool, pods: before.Pods, unready: before.Unready, changed: before.Changed, dnsName: before.DNSName, service: before.Service,
		reported: [sources][]balancer.Endpoint{FromKubernetes: before.Pods.endpoints(true), FromDNS: before.DNS, FromGossip: before.Gossip},
	}
}

// Configure sets the endpoints of the file, and which other sources there are. It forgets what a source reported that is gone, unless a
// successor has yet to answer.
func (m *Merger) Configure(file []balancer.Endpoint, others ...Source) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used = others
	m.update(FromFile, file)
}

// successors are the sources that take each other's place. Both find the same pods, so a change between them must not empty the pool.
var successors = map[Source]Source{FromDNS: FromKubernetes, FromKubernetes: FromDNS}

// forgetUnused needs m.mu.
func (m *Merger) forgetUnused() {
	for source := FromKubernetes; source < sources; source++ {
		if slices.Contains(m.used, source) {
			continue
		}
		m.answered[source] = false
		if next, has := successors[source]; has && slices.Contains(m.used, next) && !m.answered[next] {
			continue
		}
		m.reported[source] = nil
		switch source {
		case FromKubernetes:
			m.pods = nil
		case FromGossip:
			m.unready = nil
		}
	}
}

// Update sets all endpoints that a source has now. Kubernetes uses [Merger.UpdatePods], and the DNS [Merger.UpdateDNS].
func (m *Merger) Update(from Source, endpoints []balancer.Endpoint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.update(from, slices.Clone(endpoints))
}

// UpdateDNS sets all endpoints that the DNS has for a name. The merger keeps the slice.
func (m *Merger) UpdateDNS(name string, endpoints []balancer.Endpoint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dnsName = name
	m.update(FromDNS, endpoints)
}

// FoundInDNS returns the last endpoints from the DNS, unless they belong to another name. Do not change them.
func (m *Merger) FoundInDNS(name string) []balancer.Endpoint {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dnsName != "" && m.dnsName != name { // Older versions do not hand over the name.
		return nil
	}
	return m.reported[FromDNS]
}

// updateAnnounced sets all endpoints that gossip has now for a service. The merger keeps both slices.
func (m *Merger) updateAnnounced(service string, usable, unready []balancer.Endpoint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.service, m.unready = service, unready
	m.update(FromGossip, usable)
}

// update needs m.mu.
func (m *Merger) update(from Source, endpoints []balancer.Endpoint) {
	if before := m.reported[from]; (from == FromKubernetes || from == FromDNS) && len(before) > 0 && !slices.Equal(before, endpoints) {
		m.changed = time.Now()
	}
	m.reported[from], m.answered[from] = endpoints, true
	m.forgetUnused()
	m.pool.Update(discovery.Merge(m.reported[:]...))
}

// Known returns every endpoint that exists: those of the pool, followed by pods that do not serve and announced endpoints that are down,
// draining or held back. An endpoint that was removed or withdrawn does not exist, even if it still has connections.
func (m *Merger) Known() []balancer.Endpoint {
	m.mu.Lock()
	defer m.mu.Unlock()
	unreadyPods := slices.DeleteFunc(m.pods.endpoints(false), func(e balancer.Endpoint) bool { return e.Terminating })
	return discovery.Merge(append(m.reported[:], unreadyPods, m.unready)...)
}

// Absent is like [balancer.Pool.Absent], but also has the endpoints without connections that a source lists and keeps out of the pool.
func (m *Merger) Absent() []balancer.EndpointStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	absent, members := m.pool.Absent(), m.pool.Members()
	for _, e := range append(m.pods.endpoints(false), m.unready...) {
		if slices.ContainsFunc(members, func(other balancer.Member) bool { return other.Addr == e.Addr }) {
			continue
		}
		i := slices.IndexFunc(absent, func(other balancer.EndpointStatus) bool { return other.Address == e.Addr })
		if i < 0 {
			why, drained := m.pool.DrainOf(e)
			i, absent = len(absent), append(absent, balancer.EndpointStatus{Address: e.Addr, Draining: drained, Drained: drained, Reason: why})
		}
		absent[i].Name, absent[i].Node, absent[i].Source = e.Name, e.Node, e.Source
	}
	return absent
}

// These absences are not intended.
const (
	podNotServing = "pod is not serving"
	reportedDown  = "its agent reports that it is down"
	heldBack      = "held back, because it was announced and withdrawn too often"
)

// IsFailure reports whether a text of [Pods.Absence] or [Gossip.Absence] means that the endpoint should serve, but does not.
func IsFailure(absence string) bool {
	return absence == podNotServing || absence == reportedDown || absence == heldBack
}

// Changed returns when the endpoints from Kubernetes or the DNS last changed, or zero if they never have. These are the sources that
// report a rollout, in which one change is soon followed by the next.
func (m *Merger) Changed() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// Handover returns what the sources reported last. Do not change it.
func (m *Merger) Handover() Handover {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Handover{
		DNS: m.reported[FromDNS], DNSName: m.dnsName, Gossip: m.reported[FromGossip], Service: m.service, Unready: m.unready,
		Pods: m.pods, Changed: m.changed,
	}
}
