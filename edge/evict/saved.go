package evict

import (
	"encoding/binary"
	"slices"
	"time"
)

// absenceSize is the size of an encoded absence: the key of the client, and when its connection was accepted.
const absenceSize = 16

// SavedTracker is the state of a [Tracker] for the next process.
type SavedTracker struct {
	Endpoints []savedTally         `json:"endpoints,omitempty"`
	Others    []byte               `json:"others,omitempty"` // The absences without a session.
	Live      []uint64             `json:"live,omitempty"`   // The keys of the absences that are live moves.
	Refusals  map[string]*refusals `json:"refusals,omitempty"`
}

type savedTally struct {
	Count
	Absences []byte `json:"absences,omitempty"` // They are binary, because there may be a million.
}

// Save returns the state of the tracker.
func (t *Tracker) Save() SavedTracker {
	t.mu.Lock()
	defer t.mu.Unlock()
	absences := make(map[*tally][]byte)
	var live []uint64
	for key, a := range t.away {
		if a.live {
			live = append(live, key)
		}
		absences[a.from] = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(absences[a.from], key), uint64(a.accepted))
	}
	s := SavedTracker{Others: absences[nil], Live: live, Refusals: make(map[string]*refusals)}
	for _, counts := range t.watched {
		s.Endpoints = append(s.Endpoints, savedTally{counts.Count, absences[counts]})
	}
	for upstream, r := range t.refusals {
		s.Refusals[upstream] = &refusals{slices.Clone(r.Outcomes), r.Trial}
	}
	return s
}

// Restore continues to follow the clients that the previous process has evicted. Call it before the tracker is used.
func (t *Tracker) Restore(s SavedTracker, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	restore := func(from *tally, absences []byte) {
		for ; len(absences) >= absenceSize; absences = absences[absenceSize:] {
			key := binary.BigEndian.Uint64(absences)
			t.add(key, absence{from, int64(binary.BigEndian.Uint64(absences[8:])), now.UnixNano(), slices.Contains(s.Live, key)})
		}
	}
	for _, saved := range s.Endpoints {
		counts := t.watch(saved.Watched, nil)
		restore(counts, saved.Absences)
		counts.Count = saved.Count // It includes the clients beyond the limit.
	}
	restore(nil, s.Others)
	for upstream, r := range s.Refusals {
		if r != nil {
			*t.refusalsOf(upstream) = *r
		}
	}
}
