package records

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// defaultTombstoneTTL is how long a deletion is remembered if neither the caller nor a replaced record gives a time. Gossip may still
// deliver the deleted record, which must not come back.
const defaultTombstoneTTL = time.Hour

// Store holds the latest version of every record, such as an operator's command to drain a node. Stamps from a logical clock decide which
// version is the latest. Shared records are gossiped to the other members (mqedge processes) of the cluster, and local records are not.
//
// A record applies until Record.Until. After that, or after its deletion, it is kept until Record.Remembered, so that an older version
// cannot return. A Store is safe for concurrent use.
type Store struct {
	mu               sync.Mutex
	owner            string
	clock            clock
	revision         uint64 // Incremented by every change.
	restoredRevision uint64 // The revision after the latest restored record.
	shared, local    table
	subscribers      []*subscriber
}

type subscriber struct {
	kinds   []string // Empty means all.
	changed chan struct{}
}

// New returns an empty store. Owner is the name that its writes carry.
func New(owner string) *Store { return &Store{owner: owner} }

// SetOwner changes the name that later writes carry.
func (s *Store) SetOwner(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.owner = name
}

// Write stores r as the latest version of its key, with a new stamp and this store's owner, and returns what it stored. It even stores the
// deletion of a record that is unknown or already deleted, because another member may have a later version.
//
// To make r count as later than a record that has a different key, pass that record's stamp in r.Stamp. The new stamp will be higher.
// The store remembers r at least until r.Until, and as long as the version that it replaces. If r exceeds a limit, nothing changes.
func (s *Store) Write(r Record, now time.Time) (Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Owner, r.Stamp = s.owner, s.clock.next(max(r.Stamp, s.storedStamp(r, now)), now)
	r.Value = bytes.Clone(r.Value)
	previous, _ := s.table(r.Local).get(r.Kind, r.Key, now)
	r.Remembered = later(later(r.Remembered, r.Until), previous.Remembered)
	if r.Deleted && !now.Before(r.Remembered) {
		r.Remembered = now.Add(defaultTombstoneTTL)
	}
	err := r.check()
	if err == nil && !r.Local && r.Until.Sub(now) > MaxSharedLifetime {
		err = fmt.Errorf("it would last %v, which exceeds the maximum of %v", r.Until.Sub(now), MaxSharedLifetime)
	}
	if err == nil {
		err = s.put(r, now)
	}
	if err != nil {
		return Record{}, fmt.Errorf("cannot store the %.40s record %.60q: %w", r.Kind, r.Key, err)
	}
	s.clock.observe(r.Stamp, now)
	return r, nil
}

// Merge adds a record that was written elsewhere, and reports whether the store changed. The later version wins. Remembered becomes the
// maximum of both records, and so does Until if they are the same version.
func (s *Store) Merge(r Record, now time.Time) bool {
	changed, _ := s.Accept(r, now)
	return changed
}

// Accept is Merge for callers that report refusals. The error is [ErrClock] or [ErrFull], or names the limit that the record exceeds.
func (s *Store) Accept(r Record, now time.Time) (changed bool, err error) {
	if err := r.check(); err != nil {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.clock.admits(r.Stamp, s.storedStamp(r, now), now) {
		return false, ErrClock
	}
	return s.merge(r, now)
}

// storedStamp returns the higher stamp of the shared and the local record with the kind and key of r, or 0. s.mu is held.
func (s *Store) storedStamp(r Record, now time.Time) uint64 {
	shared, _ := s.shared.get(r.Kind, r.Key, now)
	local, _ := s.local.get(r.Kind, r.Key, now)
	return max(shared.Stamp, local.Stamp)
}

// merge adds a record that has passed the checks. s.mu is held.
func (s *Store) merge(r Record, now time.Time) (changed bool, err error) {
	s.clock.observe(r.Stamp, now)
	if r.Remembered = later(r.Remembered, r.Until); !now.Before(r.Remembered) {
		return false, nil
	}
	if previous, known := s.table(r.Local).get(r.Kind, r.Key, now); known {
		r = merged(previous, r)
		if r.SameVersion(previous) && r.Until.Equal(previous.Until) && r.Remembered.Equal(previous.Remembered) {
			return false, nil
		}
	}
	err = s.put(r, now)
	return err == nil, err
}

// Prolong makes a record apply until the given time, or a deleted record be remembered until then. It never shortens either time. The stamp
// stays the same, so any member may prolong a record without overriding a later command that it has not received yet.
func (s *Store) Prolong(kind, key string, local bool, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, known := s.table(local).kinds[kind][key]
	if !known || !until.After(e.Until) || e.Deleted && !until.After(e.Remembered) {
		return
	}
	if !e.Deleted {
		e.Until, e.ended = until, false
	}
	e.Remembered = later(e.Remembered, until)
	s.revision++
	e.revision = s.revision
	s.table(local).set(e)
	s.notify(kind)
}

// Get returns a record that is still remembered, even if it is deleted or has ended.
func (s *Store) Get(kind, key string, local bool, now time.Time) (Record, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table(local).get(kind, key, now)
}

// List returns the records of a kind that are still remembered, including those that are deleted or have ended. They are ordered by key,
// and a shared record comes before the local one with the same key.
func (s *Store) List(kind string, now time.Time) []Record {
	s.mu.Lock()
	list := appendChanged(nil, s.shared.kinds[kind], 0, now)
	list = appendChanged(list, s.local.kinds[kind], 0, now)
	s.mu.Unlock()
	slices.SortFunc(list, compare)
	return list
}

// Since returns the remembered records that changed after a revision, ordered by kind and key, and the current revision. Revision 0
// yields all records.
func (s *Store) Since(revision uint64, now time.Time) (changed []Record, current uint64) {
	s.mu.Lock()
	if current = s.revision; current != revision {
		for _, t := range []*table{&s.shared, &s.local} {
			for _, entries := range t.kinds {
				changed = appendChanged(changed, entries, revision, now)
			}
		}
	}
	s.mu.Unlock()
	slices.SortFunc(changed, compare)
	return changed, current
}

// CountShared returns the number of shared records that apply, by kind.
func (s *Store) CountShared(now time.Time) map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := make(map[string]int, len(s.shared.kinds))
	for kind, entries := range s.shared.kinds {
		for _, e := range entries {
			if e.Applies(now) {
				counts[kind]++
			}
		}
	}
	return counts
}

// Subscribe returns a channel that is signalled after records of the given kinds have changed, or of any kind if none is given. Several
// changes may result in one signal. There is no signal when a record ends, because the store has no clock.
func (s *Store) Subscribe(kinds ...string) (changed <-chan struct{}, stop func()) {
	sub := &subscriber{kinds: slices.Clone(kinds), changed: make(chan struct{}, 1)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subscribers = append(s.subscribers, sub)
	return sub.changed, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.subscribers = slices.DeleteFunc(s.subscribers, func(other *subscriber) bool { return other == sub })
	}
}

// ForgetShared removes all shared records without remembering them as deleted. It is for a process that joins a different cluster.
func (s *Store) ForgetShared() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for kind := range s.shared.kinds {
		s.notify(kind)
	}
	s.shared = table{}
	s.revision++
}

// Expire frees the memory of records that are no longer remembered. Calling it is optional: such records are never returned, and a full
// store frees them by itself.
func (s *Store) Expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shared.expire(now)
	s.local.expire(now)
}

func (s *Store) table(local bool) *table {
	if local {
		return &s.local
	}
	return &s.shared
}

// put stores a record and notifies the subscribers. s.mu is held.
func (s *Store) put(r Record, now time.Time) error {
	if err := s.table(r.Local).put(entry{Record: r, revision: s.revision + 1}, now); err != nil {
		return err
	}
	s.revision++
	s.notify(r.Kind)
	return nil
}

func (s *Store) notify(kind string) {
	for _, sub := range s.subscribers {
		if len(sub.kinds) == 0 || slices.Contains(sub.kinds, kind) {
			beat.Wake(sub.changed)
		}
	}
}

// appendChanged appends the records that have changed after revision and are still remembered.
func appendChanged(list []Record, entries map[string]entry, revision uint64, now time.Time) []Record {
	for _, e := range entries {
		if e.revision > revision && now.Before(e.Remembered) {
			list = append(list, e.Record)
		}
	}
	return list
}

// compare orders records by kind and key, and a shared record before a local one.
func compare(a, b Record) int {
	switch c := cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Key, b.Key)); {
	case c != 0 || a.Local == b.Local:
		return c
	case a.Local:
		return 1
	default:
		return -1
	}
}
