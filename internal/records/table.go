package records

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// A record "applies" until it is deleted or Record.Until has passed. Then it has "ended", but is kept until the time in Record.Remembered.

// The limits of a table. They count only records that apply. For the shared table they are part of the gossip protocol.
const (
	MaxRecords = 16384
	MaxOfKind  = 4096    // One kind must not take the capacity of all others.
	maxBytes   = 4 << 20 // The sum of all keys and values.
)

// maxEnded limits the ended records of a table. Beyond it, some are forgotten early, and no write is refused.
const maxEnded = 16384

// table holds either the shared (gossiped) or the local records of a [Store]. Each table has its own limits, so that other gossip members
// cannot crowd out local records.
type table struct {
	kinds map[string]map[string]entry // By kind, then by key.
	// These fields count only the entries that are not marked as ended.
	countByKind  map[string]int
	count, bytes int

	ended      int       // The number of entries that are marked as ended.
	nextExpiry time.Time // No record ends or is forgotten before then.
}

type entry struct {
	Record
	revision uint64 // The store's revision when this entry last changed.
	ended    bool   // Set by [table.put] and [table.expire], so it can lag behind the clock.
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
	applies := e.Applies(now)
	e.ended = !applies
	if applies && t.checkLimits(e.Record) != nil {
		t.expire(now) // Records that have ended meanwhile may free enough capacity.
		if err := t.checkLimits(e.Record); err != nil {
			return err
		}
	}
	t.set(e)
	if t.ended > maxEnded {
		t.expire(now)
	}
	for t.ended > maxEnded {
		t.forgetEnded()
	}
	return nil
}

// checkLimits returns an error that wraps ErrFull if storing r would exceed a limit.
func (t *table) checkLimits(r Record) error {
	previous, known := t.kinds[r.Kind][r.Key]
	addsRecord := !known || previous.ended
	if addsRecord {
		previous = entry{}
	}
	switch {
	case addsRecord && t.countByKind[r.Kind] >= MaxOfKind:
		return fmt.Errorf("%w: it holds the maximum of %d records of this kind", ErrFull, MaxOfKind)
	case addsRecord && t.count >= MaxRecords:
		return fmt.Errorf("%w: it holds the maximum of %d records", ErrFull, MaxRecords)
	case t.bytes+r.size()-previous.size() > maxBytes:
		return fmt.Errorf("%w: its keys and values would exceed the maximum of %d bytes", ErrFull, maxBytes)
	}
	return nil
}

// set stores an entry without regard to the limits.
func (t *table) set(e entry) {
	if t.kinds == nil {
		t.kinds, t.countByKind = make(map[string]map[string]entry), make(map[string]int)
	}
	if t.kinds[e.Kind] == nil {
		t.kinds[e.Kind] = make(map[string]entry)
	}
	if previous, known := t.kinds[e.Kind][e.Key]; known {
		t.updateCounts(previous, -1)
	}
	t.kinds[e.Kind][e.Key] = e
	t.updateCounts(e, 1)
	if e.nextCheck().Before(t.nextExpiry) {
		t.nextExpiry = e.nextCheck()
	}
}

func (t *table) remove(e entry) {
	t.updateCounts(e, -1)
	if delete(t.kinds[e.Kind], e.Key); len(t.kinds[e.Kind]) == 0 {
		delete(t.kinds, e.Kind)
		delete(t.countByKind, e.Kind)
	}
}

// updateCounts adds an entry to the counts, or subtracts it if sign is -1.
func (t *table) updateCounts(e entry, sign int) {
	if e.ended {
		t.ended += sign
		return
	}
	t.countByKind[e.Kind] += sign
	t.count += sign
	t.bytes += sign * e.size()
}

// nextCheck returns when expire next has to look at the entry.
func (e entry) nextCheck() time.Time {
	if e.ended {
		return e.Remembered
	}
	return e.Until
}

// expire marks the records that have ended, and frees the records that are no longer remembered.
func (t *table) expire(now time.Time) {
	if now.Before(t.nextExpiry) {
		return
	}
	t.nextExpiry = time.Time{}
	for _, entries := range t.kinds {
		for _, e := range entries {
			if !now.Before(e.Remembered) {
				t.remove(e)
				continue
			}
			if !e.ended && !e.Applies(now) {
				e.ended = true
				t.set(e)
			}
			if t.nextExpiry.IsZero() || e.nextCheck().Before(t.nextExpiry) {
				t.nextExpiry = e.nextCheck()
			}
		}
	}
}

// forgetEnded frees ended records of the kind that has the most, so that a flood of one kind does not harm the others. It frees the records
// that would be forgotten soonest anyway. Each call frees a sixteenth of them, to amortise the sort.
func (t *table) forgetEnded() {
	kind := slices.MaxFunc(slices.Collect(maps.Keys(t.kinds)), func(a, b string) int {
		return cmp.Compare(len(t.kinds[a])-t.countByKind[a], len(t.kinds[b])-t.countByKind[b])
	})
	ended := slices.DeleteFunc(slices.Collect(maps.Values(t.kinds[kind])), func(e entry) bool { return !e.ended })
	slices.SortFunc(ended, func(a, b entry) int { return a.Remembered.Compare(b.Remembered) })
	for _, e := range ended[:len(ended)/16+1] {
		t.remove(e)
	}
}
