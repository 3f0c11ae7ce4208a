package challenge

import (
	"encoding/json"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// The kinds of this package's records. They are gossiped or saved, so their formats must stay compatible.
const (
	senderKind   = "challenge_sender"   // Its key is the first part of the client ids of an edge's challenges.
	sightingKind = "challenge_sighting" // It has a [Sighting] under the challenge's client id.
	doubtKind    = "doubted_hooks"      // Its key names a node; see [Records.Doubt].

	endpointKind = "challenged_endpoint" // Local. It has a [memory] under the endpoint's address.
	guardKind    = "guarded_upstream"    // Local. Its key is the result of [guardKey].
)

// Kinds returns the kinds of the shared records.
func Kinds() []string { return []string{senderKind, sightingKind, doubtKind} }

const (
	sightingLifetime = 2 * time.Minute
	doubtLifetime    = 24 * time.Hour // It must outlast an outage of gossip, because nothing repeats a doubt.
	senderLifetime   = 2 * time.Hour
	endpointLifetime = 30 * 24 * time.Hour
	guardLifetime    = 365 * 24 * time.Hour // A site may be switched off for a season.
	// departedLifetime is how long an endpoint is remembered after it has left its upstream, as the endpoint of a restarting container does.
	// It is short, because an unrelated server may get the address.
	departedLifetime = time.Hour
)

const local, shared = true, false // For [records.Store.Get].

// Node identifies an EMQX node. Host is set only for a name such as emqx@127.0.0.1, which means a different node on each host.
type Node struct {
	Name string     `json:"node,omitempty"`
	Host netip.Addr `json:"host,omitzero"`
}

// Key returns the key of the records about the node.
func (n Node) Key() string {
	if n.Host.IsValid() {
		return n.Name + " on " + n.Host.String()
	}
	return n.Name
}

// Sighting says that a challenge has made a node call a hook.
type Sighting struct {
	Node
	Authenticates bool `json:"authenticates,omitempty"` // The hook was client.authenticate. A call of client.authorize only names the node.
}

// memory is what an edge remembers of an endpoint across upgrades and restarts.
type memory struct {
	Sighting         // The latest sighting, or zero if there has been none.
	Failure  verdict `json:"failure,omitempty"` // It is accepts, refuses or empty.
}

// Records is what edges and relays store about challenges. It is safe for concurrent use.
type Records struct{ Store *records.Store }

// KnowsSender reports whether an edge has announced that the client ids of its challenges begin with sender. A relay stores no other
// sightings, so a device that imitates a challenge causes no gossip.
func (r Records) KnowsSender(sender string, now time.Time) bool {
	_, found := r.get(senderKind, sender, shared, now)
	return found
}

// AddSighting stores that the challenge with a client id has reached this relay.
func (r Records) AddSighting(clientID string, s Sighting, now time.Time) error {
	_, err := r.Store.Write(records.Record{Kind: sightingKind, Key: clientID, Value: encode(s), Until: now.Add(sightingLifetime)}, now)
	return err
}

// Doubt says that a node may have lost its hooks without a report, as a node does that is killed and restarted. Every edge then challenges
// the node's endpoints, and every relay lists the node as unconfirmed until its next call. A doubt alone withholds nothing.
func (r Records) Doubt(n Node, now time.Time) error {
	_, err := r.Store.Write(records.Record{Kind: doubtKind, Key: n.Key(), Until: now.Add(doubtLifetime)}, now)
	return err
}

// DoubtedAt returns the time of a recent [Records.Doubt] about a node, or zero.
func (r Records) DoubtedAt(n Node, now time.Time) time.Time {
	if doubt, found := r.get(doubtKind, n.Key(), shared, now); found {
		return doubt.Written()
	}
	return time.Time{}
}

// NodeAt returns the node that the latest sighting has shown behind an endpoint's address, or zero.
func (r Records) NodeAt(addr string, now time.Time) Node { return r.memoryOf(addr, now).Node }

// Subscribe returns a channel that is signalled when the result of [Records.DoubtedAt] or [Records.NodeAt] may have changed.
func (r Records) Subscribe() (changed <-chan struct{}, stop func()) {
	return r.Store.Subscribe(doubtKind, endpointKind)
}

func (r Records) announceSender(sender string, now time.Time) error {
	return r.renew(records.Record{Kind: senderKind, Key: sender}, senderLifetime, now)
}

// sightingOf returns the sighting of the challenge with a client id, and the stamp of its record.
func (r Records) sightingOf(clientID string, now time.Time) (s Sighting, stamp uint64, found bool) {
	record, found := r.get(sightingKind, clientID, shared, now)
	found = found && json.Unmarshal(record.Value, &s) == nil
	return s, record.Stamp, found
}

// doubtStamp returns the stamp of a recent doubt about a node, or 0.
func (r Records) doubtStamp(n Node, now time.Time) uint64 {
	doubt, _ := r.get(doubtKind, n.Key(), shared, now)
	return doubt.Stamp
}

func (r Records) memoryOf(addr string, now time.Time) (m memory) {
	if record, found := r.get(endpointKind, addr, local, now); !found || json.Unmarshal(record.Value, &m) != nil {
		return memory{}
	}
	return m
}

// remember stores an endpoint's memory if it has changed, and otherwise only keeps its record from ending. Two upstreams may list the same
// address, and would overwrite each other in every step if they compared their memories with the record.
func (r Records) remember(addr string, m memory, changed bool, now time.Time) error {
	if !changed && !r.isDueForRenewal(endpointKind, addr, local, endpointLifetime, now) {
		return nil
	}
	return r.writeMemory(addr, m, endpointLifetime, now)
}

func (r Records) writeMemory(addr string, m memory, lifetime time.Duration, now time.Time) error {
	if m == (memory{}) {
		return r.remove(endpointKind, addr, now)
	}
	_, err := r.Store.Write(records.Record{Kind: endpointKind, Key: addr, Local: true, Value: encode(m), Until: now.Add(lifetime)}, now)
	return err
}

// guardKey keeps an upstream's backups apart, because they may be a standby cluster that checks passwords in another way.
func guardKey(upstream string, backups bool) string {
	if backups {
		return "backups of " + upstream
	}
	return upstream
}

func (r Records) isGuarded(key string, now time.Time) bool {
	_, found := r.get(guardKind, key, local, now)
	return found
}

func (r Records) keepGuarded(key string, now time.Time) error {
	return r.renew(records.Record{Kind: guardKind, Key: key, Local: true}, guardLifetime, now)
}

// get returns a record if it applies, and otherwise zero.
func (r Records) get(kind, key string, isLocal bool, now time.Time) (records.Record, bool) {
	if record, _ := r.Store.Get(kind, key, isLocal, now); record.Applies(now) {
		return record, true
	}
	return records.Record{}, false
}

func (r Records) isDueForRenewal(kind, key string, isLocal bool, lifetime time.Duration, now time.Time) bool {
	record, _ := r.get(kind, key, isLocal, now)
	return !record.Applies(now.Add(lifetime / 2))
}

// renew writes a record if it does not exist, or if half of its lifetime is over.
func (r Records) renew(record records.Record, lifetime time.Duration, now time.Time) (err error) {
	if r.isDueForRenewal(record.Kind, record.Key, record.Local, lifetime, now) {
		record.Until = now.Add(lifetime)
		_, err = r.Store.Write(record, now)
	}
	return err
}

// remove deletes a local record, if it exists.
func (r Records) remove(kind, key string, now time.Time) (err error) {
	if _, found := r.get(kind, key, local, now); found {
		_, err = r.Store.Write(records.Record{Kind: kind, Key: key, Local: true, Deleted: true}, now)
	}
	return err
}

func encode(value any) []byte {
	data, _ := json.Marshal(value) // It cannot fail for this package's plain types.
	return data
}
