package records

import (
	"fmt"
	"time"
)

// The limits of a table. Those of the shared table are part of the gossip protocol.
const (
	MaxRecords = 16384
	MaxOfKind  = 4096    // One kind must not take the capacity of all others.
	maxBytes   = 4 << 20 // of all keys and values
)

// table holds either the shared or the local records. Each has its own limits, so that other members cannot crowd out local records.
type table struct {
	kinds      map[string]map[string]entry
	count      int
	bytes      int
	nextExpiry time.Time // No record is forgotten before then.
}

type entry struct {
	Record
	revision uint64 // of the store, when this entry last changed
}

// get returns a record that is still remembered.
func (t *table) get(kind, key string, now time.Time) (Record, bool) {
	if e, ok := t.kinds[kind][key]; ok && now.Before(e.Remembered) {
		return e.Record, true
	}
	return Record{}, false
}

// put stores an entry in place of the one with the same kind and key. The error is ErrFull.
func (t *table) put(e entry, now time.Time) error {
	if t.fits(e.Record) != nil {
		t.expire(now)
		if err := t.fits(e.Record); err != nil {
			return err
		}
	}
	if t.kinds == nil {
		t.kinds = make(map[string]map[string]entry)
	}
	if t.kinds[e.Kind] == nil {
		t.kinds[e.Kind] = make(map[string]entry)
	}
	before, known := t.kinds[e.Kind][e.Key]
	if !known {
		t.count++
	}
	t.bytes += e.size() - before.size()
	t.kinds[e.Kind][e.Key] = e
	if e.Remembered.Before(t.nextExpiry) {
		t.nextExpiry = e.Remembered
	}
	return nil
}

func (t *table) fits(r Record) error {
	before, known := t.kinds[r.Kind][r.Key]
	switch {
	case !known && len(t.kinds[r.Kind]) >= MaxOfKind:
		return fmt.Errorf("%w: it holds the maximum of %d records of this kind", ErrFull, MaxOfKind)
	case !known && t.count >= MaxRecords:
		return fmt.Errorf("%w: it holds the maximum of %d records", ErrFull, MaxRecords)
	case t.bytes+r.size()-before.size() > maxBytes:
		return fmt.Errorf("%w: its keys and values would exceed the maximum of %d bytes", ErrFull, maxBytes)
	}
	return nil
}

// expire frees the records that are no longer remembered.
func (t *table) expire(now time.Time) {
	if now.Before(t.nextExpiry) {
		return
	}
	t.nextExpiry = time.Time{}
	for kind, entries := range t.kinds {
		for key, e := range entries {
			switch {
			case !now.Before(e.Remembered):
				t.count--
				t.bytes -= e.size()
				delete(entries, key)
			case t.nextExpiry.IsZero() || e.Remembered.Before(t.nextExpiry):
				t.nextExpiry = e.Remembered
			}
		}
		if len(entries) == 0 {
			delete(t.kinds, kind)
		}
	}
}
