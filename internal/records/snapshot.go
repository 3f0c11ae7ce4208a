package records

import (
	"encoding/json"
	"fmt"
	"time"
)

// snapshotFormat changes only if the previous release would misread a snapshot. Unknown fields are ignored, so adding one is safe.
const snapshotFormat = 1

// maxYear is the last year that JSON can express.
const maxYear = 9999

type snapshot struct {
	Format  int           `json:"format"`
	Records []savedRecord `json:"records"`
}

// savedRecord has the fields of Record, so that each converts to the other.
type savedRecord struct {
	Kind       string    `json:"kind"`
	Key        string    `json:"key"`
	Local      bool      `json:"local,omitempty"`
	Value      []byte    `json:"value,omitempty"`
	Owner      string    `json:"member"`
	Stamp      uint64    `json:"stamp"`
	Until      time.Time `json:"until,omitzero"`
	Remembered time.Time `json:"remembered"` // The record applies until Until, and is kept until Remembered.
	Deleted    bool      `json:"deleted,omitempty"`
	Secret     bool      `json:"secret,omitempty"`
}

// Snapshot returns all records as JSON, including the ended and deleted records that the store still remembers. It is for the state file
// and for the next process in an upgrade. Only an upgrade may set withSecrets, because secrets must not be written to a file.
func (s *Store) Snapshot(now time.Time, withSecrets bool) []byte {
	return s.SnapshotOf(now, func(r Record) bool { return withSecrets || !r.Secret })
}

// SnapshotOf is like [Store.Snapshot] for the records that are selected.
func (s *Store) SnapshotOf(now time.Time, selected func(Record) bool) []byte {
	const emptyStoreRevision = 0
	all, _ := s.Since(emptyStoreRevision, now)
	saved := snapshot{Format: snapshotFormat, Records: make([]savedRecord, 0, len(all))}
	for _, r := range all {
		if selected(r) {
			r.Until, r.Remembered = encodable(r.Until, now), encodable(r.Remembered, now)
			saved.Records = append(saved.Records, savedRecord(r))
		}
	}
	data, _ := json.Marshal(saved) // Only a time out of range could make it fail.
	return data
}

// encodable returns t in UTC, limited to the years that JSON can express. If the wall clock has been set since t was computed, t is shifted
// by the same step, so that the record keeps its remaining lifetime.
func encodable(t, now time.Time) time.Time {
	if t = t.Add(ClockStep(t, now)).UTC(); t.Year() > maxYear {
		return time.Date(maxYear, time.December, 31, 0, 0, 0, 0, time.UTC)
	}
	var minTime time.Time // The year 1.
	return later(t, minTime)
}

// Restore decodes a snapshot, and passes its records to [Store.Keep]. If the snapshot cannot be decoded, nothing changes.
func (s *Store) Restore(data []byte, now time.Time) error {
	var saved snapshot
	if err := json.Unmarshal(data, &saved); err != nil {
		return fmt.Errorf("cannot decode the saved records: %w", err)
	}
	if saved.Format != snapshotFormat {
		return fmt.Errorf("the snapshot has format %d, but this version reads format %d", saved.Format, snapshotFormat)
	}
	list := make([]Record, len(saved.Records))
	for i, r := range saved.Records {
		list[i] = Record(r)
	}
	return s.Keep(list, now)
}

// Keep imports records that an earlier mqedge process has saved. Their timestamps (Record.Stamp) may be in the future, because a host can
// start before its clock is set. If some records are refused, the others are merged, and the error describes the first refusal.
func (s *Store) Keep(list []Record, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range list {
		if checkSaved(r) == nil {
			s.clock.highestRestored = max(s.clock.highestRestored, r.Stamp)
		}
	}
	var firstErr error
	refused := 0
	for _, r := range list {
		err := checkSaved(r)
		if err == nil {
			_, err = s.merge(s.clock.adjustExpiry(r, now), now)
		}
		if err != nil {
			if refused++; firstErr == nil {
				firstErr = fmt.Errorf("the %.40s record %.60q: %w", r.Kind, r.Key, err)
			}
		}
	}
	s.restoredRevision = s.revision
	if firstErr != nil {
		return fmt.Errorf("%d of %d records were rejected, for example %w", refused, len(list), firstErr)
	}
	return nil
}

func checkSaved(r Record) error {
	if timeOf(r.Stamp).Year() > maxYear { // The stamps of later writes could overflow.
		return ErrClock
	}
	return r.check()
}

// Behind returns how far the local clock is behind the latest restored record, if that is more than a day, and otherwise 0.
func (s *Store) Behind(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.clock.isTooFarBehind(now) {
		return 0
	}
	return timeOf(s.clock.highestRestored).Sub(now)
}

// AwaitsClock reports whether r must be withheld from gossip until the local clock has been set.
//
// A host can start with its clock far in the past; see [Store.Behind]. A record that was saved with the correct time then seems to have
// too much lifetime left, and other hosts would apply it for too long. A deletion is never withheld.
func (s *Store) AwaitsClock(r Record, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Deleted || !s.clock.isTooFarBehind(now) {
		return false
	}
	isRestored := s.table(r.Local).kinds[r.Kind][r.Key].revision <= s.restoredRevision
	lastTimeBeforeRestart := timeOf(s.clock.highestRestored)
	// The local clock is far behind, so such a late stamp or end is taken to come from a correct clock.
	savedWithCorrectTime := isTooFarAhead(r.Stamp, now) || r.Until.After(lastTimeBeforeRestart)
	return isRestored && savedWithCorrectTime
}
