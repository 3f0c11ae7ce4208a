package evict

import (
	"encoding/binary"
	"iter"
	"maps"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// pairSize is the size of the key of a client with a time. For an absence, that is when its connection was accepted.
const pairSize = 16

// SavedTracker is the state of a [Tracker] for the next process.
type SavedTracker struct {
	Endpoints []savedTally             `json:"endpoints,omitempty"`
	Others    []byte                   `json:"others,omitempty"`  // The absences without a session.
	Live      []uint64                 `json:"live,omitempty"`    // The keys of the absences that are live moves.
	Excused   []uint64                 `json:"excused,omitempty"` // The keys of those whose refusals do not count.
	Refused   []uint64                 `json:"refused,omitempty"` // The keys of those whose refusals have been counted.
	Refusals  map[string]savedRefusals `json:"refusals,omitempty"`
	Samples   []savedSample            `json:"samples,omitempty"`
	Empty     map[uint64]EmptySession  `json:"empty,omitempty"`
	// Expiries has the key and the end of each session that expires.
	Expiries []byte `json:"expiries,omitempty"`
}

type savedRefusals struct {
	Outcomes []savedOutcome `json:"outcomes"`       // The oldest first.
	Trial    time.Time      `json:"trial,omitzero"` // The next trial is due trialInterval later.
}

type savedOutcome struct {
	Key     uint64    `json:"key"`
	At      time.Time `json:"at"`
	Refused bool      `json:"refused,omitempty"`
}

type savedSample struct {
	sample
	Misses map[string]int `json:"misses,omitempty"` // How many sessions each endpoint has lacked since it last found one.
	trialSchedule
	Goal string `json:"goal"`
	Keys []byte `json:"keys,omitempty"` // Up to maxOthers of its absences, encoded as savedTally.Absences.
}

type savedTally struct {
	Count
	Absences []byte `json:"absences,omitempty"` // They are binary, because there may be a million.
	Back     []byte `json:"back,omitempty"`     // Those that are back. They are apart, because older versions would wait for them.
}

// Save returns the state of the tracker.
func (t *Tracker) Save() SavedTracker {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := SavedTracker{Refusals: make(map[string]savedRefusals), Empty: maps.Clone(t.empty)}
	absences := make(map[*tally][]byte)
	back := make(map[*tally][]byte)
	sampled := make(map[*sample][]byte)
	for key, a := range t.away {
		if a.back {
			back[a.from] = appendPair(back[a.from], key, a.accepted)
		} else {
			absences[a.from] = appendPair(absences[a.from], key, a.accepted)
		}
		if a.live {
			s.Live = append(s.Live, key)
		}
		if a.excused {
			s.Excused = append(s.Excused, key)
		}
		if a.refused {
			s.Refused = append(s.Refused, key)
		}
		if a.expires != 0 {
			s.Expiries = appendPair(s.Expiries, key, a.expires)
		}
		pendingInSample := a.sample != nil && !a.back
		if pendingInSample && len(sampled[a.sample]) < maxOthers*pairSize {
			sampled[a.sample] = appendPair(sampled[a.sample], key, a.accepted)
		}
	}
	s.Others = absences[nil]
	for _, counts := range t.watched {
		s.Endpoints = append(s.Endpoints, savedTally{counts.snapshot(), absences[counts], back[counts]})
	}
	for about, b := range t.breakers {
		if about.fault == refusesLogins {
			s.Refusals[about.upstream] = b.saveRefusals()
		}
	}
	for goal, one := range t.samples {
		saved := savedSample{sample: *one, Goal: goal, Keys: sampled[one]}
		saved.Misses, saved.trialSchedule = one.breaker.saveMisses()
		s.Samples = append(s.Samples, saved)
	}
	return s
}

// Restore continues to follow the clients that the previous process has evicted. Call it before the tracker is used.
func (t *Tracker) Restore(s SavedTracker, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.empty = s.Empty
	t.samples = make(map[string]*sample)
	samples := make(map[uint64]*sample) // By the key of the client.
	for _, saved := range s.Samples {
		saved.breaker = saved.restoreBreaker(now)
		t.samples[saved.Goal] = &saved.sample
		for key := range pairs(saved.Keys) {
			samples[key] = &saved.sample
		}
	}
	expiries := maps.Collect(pairs(s.Expiries))
	live := setOf(s.Live)
	excused := setOf(s.Excused)
	refused := setOf(s.Refused)
	restore := func(from *tally, absences []byte, back bool) {
		for key, accepted := range pairs(absences) {
			t.add(key, absence{
				from: from, sample: samples[key], accepted: accepted, seen: now.UnixNano(), expires: expiries[key],
				live: live[key], back: back, excused: excused[key], refused: refused[key],
			})
		}
	}
	for _, saved := range s.Endpoints {
		counts := t.watch(saved.Watched, nil)
		restore(counts, saved.Absences, false)
		restore(counts, saved.Back, true)
		counts.Count = saved.Count // It includes the clients beyond the limit.
	}
	restore(nil, s.Others, false)
	for upstream, r := range s.Refusals {
		r.restore(t.breakerOfLocked(refusesLogins, upstream))
	}
}

// EmptySessions returns the empty sessions that live moves have left, by the key of the client. They are part of [Tracker.Save], but moves that
// are in flight then add more.
func (t *Tracker) EmptySessions() map[uint64]EmptySession {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.empty)
}

// AddEmptySessions takes the result of [Tracker.EmptySessions] from the previous process.
func (t *Tracker) AddEmptySessions(sessions map[uint64]EmptySession) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, e := range sessions {
		t.leftEmpty(key, e.Endpoint, e.At)
	}
}

func (b *breaker) saveRefusals() (saved savedRefusals) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, o := range b.history.recent {
		saved.Outcomes = append(saved.Outcomes, savedOutcome{o.client, o.began, o.failed()})
	}
	if !b.trials.Next.IsZero() {
		saved.Trial = b.trials.Next.Add(-trialInterval)
	}
	return saved
}

// restore fills a breaker that is not in use yet.
func (s savedRefusals) restore(b *breaker) {
	for _, saved := range s.Outcomes {
		o := outcome{client: saved.Key, began: saved.At}
		if saved.Refused {
			o.reason = served.Refused
		}
		b.record(o, saved.At)
	}
	b.trials.Next = later(b.trials.Next, s.Trial.Add(trialInterval))
}

func (b *breaker) saveMisses() (map[string]int, trialSchedule) {
	b.mu.Lock()
	defer b.mu.Unlock()
	misses := make(map[string]int)
	for _, miss := range b.history.consecutive {
		misses[miss.endpoint]++
	}
	return misses, b.trials
}

func (s savedSample) restoreBreaker(now time.Time) *breaker {
	b := &breaker{fault: lacksSessions, trials: s.trialSchedule}
	for endpoint, misses := range s.Misses {
		for range min(misses, minMisses) {
			b.history.consecutive = append(b.history.consecutive, outcome{endpoint: endpoint, began: now, reason: served.SessionMissing})
		}
	}
	return b
}

func setOf(keys []uint64) map[uint64]bool {
	set := make(map[uint64]bool, len(keys))
	for _, key := range keys {
		set[key] = true
	}
	return set
}

func appendPair(b []byte, key uint64, at int64) []byte {
	b = binary.BigEndian.AppendUint64(b, key)
	return binary.BigEndian.AppendUint64(b, uint64(at))
}

// pairs decodes what appendPair has encoded.
func pairs(b []byte) iter.Seq2[uint64, int64] {
	return func(yield func(uint64, int64) bool) {
		for len(b) >= pairSize {
			key := binary.BigEndian.Uint64(b)
			at := int64(binary.BigEndian.Uint64(b[8:]))
			if !yield(key, at) {
				return
			}
			b = b[pairSize:]
		}
	}
}
