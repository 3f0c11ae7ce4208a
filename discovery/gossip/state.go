package gossip

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"time"

	"github.com/mqedge/mqedge/internal/atomicfile"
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

// Restore loads the members and records of the predecessor, or else those of the state file. Run calls it if the caller has not; a second
// call does nothing. If the file cannot be used, that is logged and the file is replaced, because its content can be received again.
func (n *Node) Restore() {
	if n.o.StateFile != "" || n.o.Predecessor.Known != nil {
		n.restoring.Do(n.restore)
	}
}

func (n *Node) restore() {
	saved, err := n.readSaved()
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		n.log.Warn("gossip state file cannot be used and is ignored", "file", n.o.StateFile, "error", err)
		return
	}
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range saved.Members {
		if isName(m.Name) && m.Name != n.name && len(n.catalog.members) < maxMembers && now.Sub(m.Since) < memberMemory {
			since := m.Since
			if since.After(now) { // The clock has not been set yet.
				since = now
			}
			n.catalog.members[m.Name] = &Member{Name: m.Name, Addr: m.Addr, Since: since, Unconfirmed: m.Since.Equal(saved.Saved), Foreign: m.Foreign}
		}
	}
	n.savedSets = saved.Sets
	if saved.Label != nil && *saved.Label != n.o.Label {
		return // The records are those of another cluster.
	}
	facts := make([]wireFact, len(saved.Facts))
	for i, f := range saved.Facts {
		facts[i] = wireFact{f.Kind, f.Key, f.Value, f.Owner, f.Stamp, f.Until.Sub(now), f.Deleted, f.Secret}
	}
	n.replica.restore(facts, now)
}

// restoreSets adds the saved sets as suspected, until gossip confirms them. n.mu is held.
func (n *Node) restoreSets(now time.Time) {
	for _, s := range n.savedSets {
		if n.catalog.sets[s.Origin] != nil || s.Seq == 0 || len(s.Endpoints) > maxAnnouncements || !isName(s.Origin) || s.Origin == n.name {
			continue
		}
		restored := &set{origin: s.Origin, seq: s.Seq, announcements: make(map[endpointKey]announcement)}
		restored.lastAlive = later(s.Heard, now.Add(restoredGrace-n.o.SuspectLimit))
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
		if n.catalog.hasRoom(nil, s.Origin, len(restored.announcements)) {
			n.catalog.replace(nil, restored)
		}
	}
	n.savedSets = nil
}

// readSaved returns the state of the predecessor, or else the state file.
func (n *Node) readSaved() (savedState, error) {
	if n.o.Predecessor.Known != nil {
		if saved, err := parseState(n.o.Predecessor.Known); err == nil || n.o.StateFile == "" {
			return saved, err
		}
	}
	return readState(n.o.StateFile)
}

func readState(file string) (savedState, error) {
	var saved savedState
	info, err := os.Stat(file)
	if err != nil {
		return saved, err
	}
	if info.Size() > maxStateFile {
		return saved, fmt.Errorf("the file has %d bytes, which is too large for a state file", info.Size())
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return saved, err
	}
	return parseState(data)
}

func parseState(data []byte) (savedState, error) {
	var saved savedState
	if err := json.Unmarshal(data, &saved); err != nil {
		return saved, err
	}
	if saved.Format != format {
		return saved, fmt.Errorf("the file has format %d, but this version reads format %d", saved.Format, format)
	}
	return saved, nil
}

// keepState writes the state file when something has changed, and once more after ctx has ended.
func (n *Node) keepState(ctx context.Context) {
	ticker := time.NewTicker(saveInterval)
	defer ticker.Stop()
	var failure string
	for {
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
		err := n.stateSaved.Set(n.save())
		if err != nil && err.Error() != failure {
			n.log.Warn("gossip state file cannot be written; endpoints will be unknown after a restart", "file", n.o.StateFile, "error", err)
		}
		failure = ""
		if err != nil {
			failure = err.Error()
		}
		if ctx.Err() != nil {
			return
		}
	}
}

func (n *Node) save() error {
	now := time.Now()
	n.mu.Lock()
	if !n.schedule.unsaved {
		n.mu.Unlock()
		return nil
	}
	n.schedule.unsaved = false
	saved := n.stateToSave(now, false)
	n.mu.Unlock()
	err := writeState(n.o.StateFile, saved)
	if err != nil {
		n.mu.Lock()
		n.schedule.unsaved = true
		n.mu.Unlock()
	}
	return err
}

// stateToSave omits the own set and sets that are obsolete. n.mu is held.
func (n *Node) stateToSave(now time.Time, secrets bool) savedState {
	saved := savedState{Format: format, Saved: now, Label: &n.o.Label}
	for _, m := range n.catalog.members {
		if s := n.catalog.sets[m.Name]; m.Left || s != nil && n.catalog.superseded(s) {
			continue
		}
		since := m.Since
		if m.Alive || n.membership.unconfirmed(m, now) {
			since = now
		}
		saved.Members = append(saved.Members, savedMember{m.Name, m.Addr, since, m.Foreign})
	}
	for _, s := range n.catalog.sets {
		if s.left || n.catalog.superseded(s) {
			continue
		}
		out := savedSet{Origin: s.origin, Seq: s.seq, Heard: now.Add(-n.catalog.age(s, now))}
		for _, o := range s.announcements { // the maps are shared, since they are immutable
			out.Endpoints = append(out.Endpoints, savedEndpoint{o.service, o.addr, o.weight, o.health, o.tags, o.facts})
		}
		saved.Sets = append(saved.Sets, out)
	}
	for _, w := range n.replica.facts(now, secrets) {
		saved.Facts = append(saved.Facts, savedFact{w.kind, w.key, w.value, w.owner, w.stamp, now.Add(w.ttl), w.deleted, w.secret})
	}
	return saved
}

// writeState replaces the file atomically.
func writeState(file string, saved savedState) error {
	data, err := json.Marshal(saved)
	if err != nil {
		return err
	}
	return atomicfile.Write(file, data)
}
