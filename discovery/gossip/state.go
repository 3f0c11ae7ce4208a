package gossip

import (
	"net/netip"
	"time"
)

const (
	maxStateFile = 64 << 20

	// restoredGrace is how long a set from the state file is kept at least, so that gossip can confirm it.
	restoredGrace = 30 * time.Second
)

// savedState is the state file.
type savedState struct {
	Format  int           `json:"format"`
	Saved   time.Time     `json:"saved"`
	Label   *string       `json:"label,omitempty"` // of the cluster; released versions do not write it
	Members []savedMember `json:"members"`
	Sets    []savedSet    `json:"sets"`
	Facts   []savedFact   `json:"facts,omitempty"`
}

type savedMember struct {
	Name  string         `json:"name"`
	Addr  netip.AddrPort `json:"address"`
	Since time.Time      `json:"silent_since"` // of one that was alive, when the file was written

	Foreign bool `json:"foreign,omitempty"`
}

type savedSet struct {
	Origin    string          `json:"member"`
	Seq       uint64          `json:"sequence"`
	Heard     time.Time       `json:"heard"`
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

// savedFact is a wireFact with the time of its end. Secrets are never in a file; they are only passed to the next process.
type savedFact struct {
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
			wasAlive := m.Since.Equal(saved.Saved)
			sn.catalog.members[m.Name] = &Member{Name: m.Name, Addr: m.Addr, Since: since, Unconfirmed: wasAlive, Foreign: m.Foreign}
		}
	}
	sn.savedSets = saved.Sets
	if saved.Label != nil && *saved.Label != sn.label {
		return // The records are those of another cluster.
	}
	facts := make([]wireFact, len(saved.Facts))
	for i, f := range saved.Facts {
		facts[i] = wireFact{f.Kind, f.Key, f.Value, f.Owner, f.Stamp, f.Until.Sub(now), f.Deleted, f.Secret}
	}
	sn.replica.restore(facts, now)
}

// restoreSets adds the saved sets as suspected, until gossip confirms them.
func (sn *snapshots) restoreSets(now time.Time) {
	for _, s := range sn.savedSets {
		isInvalid := s.Seq == 0 || len(s.Endpoints) > maxAnnouncements || !isName(s.Origin)
		if isInvalid || s.Origin == sn.catalog.own.origin || sn.catalog.sets[s.Origin] != nil {
			continue
		}
		restored := &set{origin: s.Origin, seq: s.Seq, announcements: make(map[endpointKey]announcement)}
		restored.lastAlive = later(s.Heard, now.Add(restoredGrace-sn.catalog.limit))
		if restored.lastAlive.After(now) {
			restored.lastAlive = now
		}
		for _, o := range s.Endpoints {
			a := Announcement{Service: o.Service, Weight: o.Weight, Health: o.Health, Tags: o.Tags, Facts: o.Facts}
			if a.check() == nil && o.Addr.IsValid() {
				p := endpointKey{o.Service, o.Addr}
				restored.announcements[p] = announcement{o.Service, o.Addr, max(o.Weight, 1), o.Health, o.Tags, o.Facts}
			}
		}
		if sn.catalog.checkLimits(nil, s.Origin, len(restored.announcements)) {
			sn.catalog.replace(nil, restored)
		}
	}
	sn.savedSets = nil
}

// take returns the state to save. It omits the own set and sets that are obsolete.
func (sn *snapshots) take(now time.Time, secrets bool) savedState {
	saved := savedState{Format: format, Saved: now, Label: &sn.label}
	for _, m := range sn.catalog.members {
		if s := sn.catalog.sets[m.Name]; m.Left || s != nil && sn.catalog.superseded(s) {
			continue
		}
		since := m.Since
		if m.Alive || sn.membership.unconfirmed(m, now) {
			since = now
		}
		saved.Members = append(saved.Members, savedMember{m.Name, m.Addr, since, m.Foreign})
	}
	for _, s := range sn.catalog.sets {
		if s.left || sn.catalog.superseded(s) {
			continue
		}
		out := savedSet{Origin: s.origin, Seq: s.seq, Heard: now.Add(-sn.catalog.age(s, now))}
		for _, o := range s.announcements { // the maps are shared, since they are immutable
			out.Endpoints = append(out.Endpoints, savedEndpoint{o.service, o.addr, o.weight, o.health, o.tags, o.facts})
		}
		saved.Sets = append(saved.Sets, out)
	}
	for _, w := range sn.replica.facts(now, secrets) {
		saved.Facts = append(saved.Facts, savedFact{w.kind, w.key, w.value, w.owner, w.stamp, now.Add(w.ttl), w.deleted, w.secret})
	}
	return saved
}
