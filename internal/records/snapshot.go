package records

import (
	"encoding/json"
	"fmt"
	"time"
)

// snapshotFormat changes only if older versions would misread a snapshot. They ignore fields that they do not know.
const snapshotFormat = 1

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
	Remembered time.Time `json:"remembered"`
	Deleted    bool      `json:"deleted,omitempty"`
	Secret     bool      `json:"secret,omitempty"`
}

// Snapshot returns all remembered records as JSON. Secrets are included only on request, for the process that replaces this one.
func (s *Store) Snapshot(now time.Time, secrets bool) []byte {
	all, _ := s.Since(0, now)
	saved := snapshot{Format: snapshotFormat, Records: make([]savedRecord, 0, len(all))}
	for _, r := range all {
		if secrets || !r.Secret {
			r.Until, r.Remembered = encodable(r.Until), encodable(r.Remembered)
			saved.Records = append(saved.Records, savedRecord(r))
		}
	}
	data, _ := json.Marshal(saved) // Only a time out of range could make it fail.
	return data
}

// encodable returns t in UTC, limited to the years that JSON can express.
func encodable(t time.Time) time.Time {
	if t = t.UTC(); t.Year() > 9999 {
		return time.Date(9999, time.December, 31, 0, 0, 0, 0, time.UTC)
	}
	return later(t, time.Time{})
}

// Restore merges the records of a snapshot. If the snapshot cannot be read, nothing changes. If some of its records are refused, the
// others are merged, and the error describes the first refusal.
func (s *Store) Restore(data []byte, now time.Time) error {
	var saved snapshot
	if err := json.Unmarshal(data, &saved); err != nil {
		return fmt.Errorf("cannot decode the saved records: %w", err)
	}
	if saved.Format != snapshotFormat {
		return fmt.Errorf("the snapshot has format %d, but this version reads format %d", saved.Format, snapshotFormat)
	}
	var first error
	refused := 0
	for _, r := range saved.Records {
		if _, err := s.Accept(Record(r), now); err != nil {
			if refused++; first == nil {
				first = fmt.Errorf("the %.40s record %.60q: %w", r.Kind, r.Key, err)
			}
		}
	}
	if first != nil {
		return fmt.Errorf("%d of %d records were rejected, for example %w", refused, len(saved.Records), first)
	}
	return nil
}
