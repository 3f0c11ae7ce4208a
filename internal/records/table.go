package records

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// The limits of a table. They count only records that apply. Those of the shared table are part of the gossip protocol.
const (
	MaxRecords = 16384
	MaxOfKind  = 4096    // One kind must not take the capacity of all others.
	maxBytes   = 4 << 20 // of all keys and values
)

// maxEnded bounds the memory for records that are deleted or have ended. Beyond it some are forgotten, and nothing is refused.
const maxEnded = 16384

// table holds either the shared or the local records. Each has its own limits, so that other members cannot crowd out local records.
type table struct {
	kinds map[string]map[string]entry
	// These describe the entries that are not marked as ended.
	ofKind       map[string]int
	count, bytes int

	ended      int
	nextExpiry time.Time // No record ends or is forgotten before then.
}

type entry struct {
	Record
	revision uint64 // of the store, when this entry last changed
	ended    bool   // It no longer applied when the table last looked at it.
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
	if e.ended = !e.Applies(now); !e.ended && t.fits(e.Record) != nil {
		t.expire(now)
		if err := t.fits(e.Record); err != nil {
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

func (t *table) fits(r Record) error {
	before, known := t.kinds[r.Kind][r.Key]
	if known = known && !before.ended; !known {
		before = entry{}
	}
	switch {
	case !known && t.ofKind[r.Kind] >= MaxOfKind:
		return fmt.Errorf("%w: it holds the maximum of %d records of this kind", ErrFull, MaxOfKind)
	case !known && t.count >= MaxRecords:
		return fmt.Errorf("%w: it holds the maximum of %d records", ErrFull, MaxRecords)
	case t.bytes+r.size()-before.size() > maxBytes:
		return fmt.Errorf("%w: its keys and values would exceed the maximum of %d bytes", ErrFull, maxBytes)
	}
	return nil
}

// set stores an entry without regard to the limits.
func (t *table) set(e entry) {
	if t.kinds == nil {
		t.kinds, t.ofKind = make(map[string]map[string]entry), make(map[string]int)
	}
	if t.kinds[e.Kind] == nil {
		t.kinds[e.Kind] = make(map[string]entry)
	}
	if before, known := t.kinds[e.Kind][e.Key]; known {
		t.tally(before, -1)
	}
	t.kinds[e.Kind][e.Key] = e
	t.tally(e, 1)
	if e.due().Before(t.nextExpiry) {
		t.nextExpiry = e.due()
	}
}

func (t *table) remove(e entry) {
	t.tally(e, -1)
	if delete(t.kinds[e.Kind], e.Key); len(t.kinds[e.Kind]) == 0 {
		delete(t.kinds, e.Kind)
		delete(t.ofKind, e.Kind)
	}
}

// tally adds an entry to the counts, or subtracts it if sign is -1.
func (t *table) tally(e entry, sign int) {
	if e.ended {
		t.ended += sign
		return
	}
	t.ofKind[e.Kind] += sign
	t.count += sign
	t.bytes += sign * e.size()
}

// due returns when expire next has to look at the entry.
func (e entry) due() time.Time {
	if e.ended {
		return e.Remembered
	}
	return e.Until
}

// expire marks the records that have ended, and frees those that are no longer remembered.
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
			if t.nextExpiry.IsZero() || e.due().Before(t.nextExpiry) {
				t.nextExpiry = e.due()
			}
		}
	}
}

// forgetEnded frees ended records of the kind that has the most, so that a flood of one kind does not harm the others. It takes those that
// would be forgotten soonest, because the others have replaced records that last longer. It takes many at once, because it has to sort.
func (t *table) forgetEnded() {
	kind := slices.MaxFunc(slices.Collect(maps.Keys(t.kinds)), func(a, b string) int {
		return cmp.Compare(len(t.kinds[a])-t.ofKind[a], len(t.kinds[b])-t.ofKind[b])
	})
	ended := slices.DeleteFunc(slices.Collect(maps.Values(t.kinds[kind])), func(e entry) bool { return !e.ended })
	slices.SortFunc(ended, func(a, b entry) int { return a.Remembered.Compare(b.Remembered) })
	for _, e := range ended[:len(ended)/16+1] {
		t.remove(e)
	}
}
