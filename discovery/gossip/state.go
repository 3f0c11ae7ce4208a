package gossip

import (
	"net/netip"
	"time"
)

const (
	maxStateFile = 64 << 20

	// restoredGrace is the minimum time for which saved endpoints stay in use after a start, so that gossip can confirm them.
	restoredGrace = 30 * time.Second
)

// savedState is the content of the state file, which preserves what gossip has learned across a restart.
type savedState struct {
	Format  int           `json:"format"`
	Saved   time.Time     `json:"saved"`
	Members []savedMember `json:"members"`
	Sets    []savedSet    `json:"sets"`

	// Facts are the shared records, and are unrelated to savedEndpoint.Facts. They are written only for the next process, but stored files
	// may have them too; see [stateFile.migrateRecords].
	Facts []savedRecord `json:"facts,omitempty"`
	Label *string       `json:"label,omitempty"` // The label of the cluster that Facts belong to. Stored files may have Facts without it.
}

type savedMember struct {
	Name  string         `json:"name"`
	Addr  netip.AddrPort `json:"address"`
	Since time.Time      `json:"silent_since"` // When it was found dead. For a live member, it equals savedState.Saved.

	Foreign bool `json:"foreign,omitempty"` // It advertises a loopback address from another host; see [Member].Foreign.
	Stopped bool `json:"stopped,omitempty"` // See [Member].Stopped.
}

// savedSet is a set: all endpoints that one member announces.
type savedSet struct {
	Origin    string          `json:"member"`
	Seq       uint64          `json:"sequence"`
	Heard     time.Time       `json:"heard"` // When the member was last known to be alive.
	Endpoints []savedEndpoint `json:"endpoints"`
}

type savedEndpoint struct {
	Service string            `json:"service"`
	Addr    netip.AddrPort    `json:"address"`
	Weight  uint32            `json:"weight"`
	Health  Health            `json:"health,omitempty"`
	Tags    map[string]string `json:"tags,omitempty"`
	Facts   map[string]string `json:"facts,omitempty"`
}

// savedRecord is a wireRecord with an end time instead of a time to live.
type savedRecord struct {
	Kind    string    `json:"kind"`
	Key     string    `json:"key"`
	Value   []byte    `json:"value,omitempty"`
	Owner   string    `json:"member"`
	Stamp   uint64    `json:"stamp"`
	Until   time.Time `json:"until"`
	Deleted bool      `json:"deleted,omitempty"`
	Secret  bool      `json:"secret,omitempty"`
}

// snapshots converts between what a node knows and a savedState, for the state file and for the next process. Node.mu guards it.
type snapshots struct {
	label      string // See [Options].Label.
	catalog    *catalog
	membership *membership
	replica    *replica

	savedSets []savedSet // The restored sets wait here until Run begins, because restoredGrace counts from then.
}

// Restore loads the members and records of the predecessor, or else those of the state file. Run calls it if the caller has not; a second
// call does nothing. If the file cannot be used, that is logged and the file is replaced, because its content can be received again.
func (n *Node) Restore() {
	n.restoring.Do(func() {
		if saved, found := n.stateFile.load(); found {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.snapshots.restore(saved, time.Now())
		}
	})
}

// restore adds the saved members and records, and keeps the saved sets for restoreSets.
func (sn *snapshots) restore(saved savedState, now time.Time) {
	for _, m := range saved.Members {
		if isName(m.Name) && m.Name != sn.catalog.own.origin && len(sn.catalog.members) < maxMembers && now.Sub(m.Since) < memberMemory {
			since := m.Since
			if since.After(now) { // The clock has not been set yet.
				since = now
			}
			mayBeAlive := m.Since.Equal(saved.Saved) && !m.Stopped
			sn.catalog.members[m.Name] = &Member{
				Name: m.Name, Addr: m.Addr, Since: since, Unconfirmed: mayBeAlive, Foreign: m.Foreign, Stopped: m.Stopped,
			}
		}
	}
	sn.savedSets = saved.Sets
	if saved.Label != nil && *saved.Label != sn.label {
		return // The records are those of another cluster.
	}
	wireRecords := make([]wireRecord, len(saved.Facts))
	for i, r := range saved.Facts {
		wireRecords[i] = wireRecord{
			kind: r.Kind, key: r.Key, value: r.Value, owner: r.Owner, stamp: r.Stamp,
			ttl: r.Until.Sub(now), deleted: r.Deleted, secret: r.Secret,
		}
	}
	sn.replica.restore(wireRecords, now)
}

// restoreSets adds the saved sets to the catalog. Their endpoints are [Suspected] until gossip confirms that their members are alive.
func (sn *snapshots) restoreSets(now time.Time) {
	for _, s := range sn.savedSets {
		isInvalid := s.Seq == 0 || len(s.Endpoints) > maxAnnouncements || !isName(s.Origin)
		known := sn.catalog.sets[s.Origin]
		isOutdated := known != nil && known.seq >= s.Seq
		if isInvalid || isOutdated || s.Origin == sn.catalog.own.origin {
			continue
		}
		restored := &set{origin: s.Origin, seq: s.Seq, announcements: make(map[endpointKey]announcement)}
		// A set expires suspectLimit after lastAlive, so advance lastAlive if less than restoredGrace would remain.
		restored.lastAlive = later(s.Heard, now.Add(restoredGrace-sn.catalog.suspectLimit))
		if restored.lastAlive.After(now) {
			restored.lastAlive = now
		}
		for _, e := range s.Endpoints {
			a := Announcement{Service: e.Service, Weight: e.Weight, Health: e.Health, Tags: e.Tags, Facts: e.Facts}
			if a.check() == nil && e.Addr.IsValid() {
				key := endpointKey{e.Service, e.Addr}
				restored.announcements[key] = announcement{
					service: e.Service, addr: e.Addr, weight: max(e.Weight, 1), health: e.Health, tags: e.Tags, facts: e.Facts,
				}
			}
		}
		if sn.catalog.hasCapacityFor(known, s.Origin, len(restored.announcements)) {
			sn.catalog.replaceSet(known, restored)
		}
	}
	sn.savedSets = nil
}

// dropSetsExcept drops the restored sets that a later state no longer has, because their members have left or were replaced. It keeps the
// set of an earlier process at this node's address, which only this node's own set may replace.
func (sn *snapshots) dropSetsExcept(latest []savedSet) {
	remaining := make(map[string]bool, len(latest))
	for _, s := range latest {
		remaining[s.Origin] = true
	}
	for origin, s := range sn.catalog.sets {
		m := sn.catalog.members[origin]
		hasOwnAddress := m != nil && m.Addr == sn.catalog.ownAddr
		if !remaining[origin] && !hasOwnAddress {
			sn.catalog.dropSet(s)
		}
	}
}

// take returns the state to save. It omits this process's own set, and members that have left or were replaced.
func (sn *snapshots) take(now time.Time) savedState {
	saved := savedState{Format: stateFormat, Saved: now}
	for _, m := range sn.catalog.members {
		if s := sn.catalog.sets[m.Name]; m.Left || s != nil && sn.catalog.isSuperseded(s) {
			continue
		}
		since := m.Since
		if m.Alive || sn.membership.isUnconfirmed(m, now) {
			since = now
		}
		saved.Members = append(saved.Members, savedMember{Name: m.Name, Addr: m.Addr, Since: since, Foreign: m.Foreign, Stopped: m.Stopped})
	}
	for _, s := range sn.catalog.sets {
		if s.left || sn.catalog.isSuperseded(s) {
			continue
		}
		out := savedSet{Origin: s.origin, Seq: s.seq, Heard: now.Add(-sn.catalog.age(s, now))}
		for _, a := range s.announcements { // the maps are shared, since they are immutable
			out.Endpoints = append(out.Endpoints, savedEndpoint{
				Service: a.service, Addr: a.addr, Weight: a.weight, Health: a.health, Tags: a.tags, Facts: a.facts,
			})
		}
		saved.Sets = append(saved.Sets, out)
	}
	return saved
}

// takeWithRecords is like take, but adds the shared records. They include secrets, so the result must not be written to a file.
func (sn *snapshots) takeWithRecords(now time.Time) savedState {
	saved := sn.take(now)
	saved.Label = &sn.label
	for _, w := range sn.replica.wireRecords(now) {
		saved.Facts = append(saved.Facts, savedRecord{
			Kind: w.kind, Key: w.key, Value: w.value, Owner: w.owner, Stamp: w.stamp,
			Until: now.Add(w.ttl), Deleted: w.deleted, Secret: w.secret,
		})
	}
	return saved
}
