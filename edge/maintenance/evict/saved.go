package evict

import (
	"encoding/binary"
	"iter"
	"maps"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// There may be a million clients, so the []byte fields below hold binary entries: a client's 8-byte key and an 8-byte time. Except in
	// Expiries, the time is when the evicted connection was accepted.
	entrySize = 16
	// maxSavedPerMonitor limits the clients in savedMonitor.Keys. A breaker needs only a sample of them.
	maxSavedPerMonitor = maxSampledClients
)

// SavedTracker is the state of a [Tracker] in an upgrade. With it, the next process keeps waiting for evicted clients to reconnect, and
// keeps the circuit breakers that pause evictions for refused logins or lost sessions.
type SavedTracker struct {
	Endpoints []savedEndpoint          `json:"endpoints,omitempty"`
	Others    []byte                   `json:"others,omitempty"`   // The evicted clients that have no session on any of Endpoints.
	Live      []uint64                 `json:"live,omitempty"`     // The keys of the clients in a live move.
	Excused   []uint64                 `json:"excused,omitempty"`  // The keys of clients whose refused logins the breakers ignore.
	Refused   []uint64                 `json:"refused,omitempty"`  // The keys of clients whose refused login has been counted.
	Refusals  map[string]savedRefusals `json:"refusals,omitempty"` // By upstream.
	Samples   []savedMonitor           `json:"samples,omitempty"`  // The session monitors.
	Empty     map[uint64]EmptySession  `json:"empty,omitempty"`    // Sessions that failed live moves have created, by client key.
	// Expiries has an entry with the expiry time for each session that expires.
	Expiries []byte `json:"expiries,omitempty"`
}

// savedRefusals is an upstream's breaker for refused logins.
type savedRefusals struct {
	Outcomes []savedOutcome `json:"outcomes"` // The oldest first.
	// Trial is trialInterval before the next trial, in which the open breaker lets one client go as a test.
	Trial time.Time `json:"trial,omitzero"`
}

type savedOutcome struct {
	Key     uint64    `json:"key"`
	At      time.Time `json:"at"`
	Refused bool      `json:"refused,omitempty"`
}

// savedMonitor is the check for lost sessions of one eviction.
type savedMonitor struct {
	sessionMonitor
	Misses map[string]int `json:"misses,omitempty"` // By endpoint, how many clients in a row found no session there.
	trialSchedule
	Goal string `json:"goal"`           // The eviction's [Goal].ID.
	Keys []byte `json:"keys,omitempty"` // Its clients that have not reconnected yet.
}

// savedEndpoint is an endpoint that is being emptied, with the evicted clients that had a session there.
type savedEndpoint struct {
	Count
	Absences []byte `json:"absences,omitempty"` // The clients that have not reconnected yet.
	// Back has the clients that have reconnected, or whose session has expired.
	Back []byte `json:"back,omitempty"`
}

// Save returns the state of the tracker.
func (t *Tracker) Save() SavedTracker {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := SavedTracker{Refusals: make(map[string]savedRefusals), Empty: maps.Clone(t.emptySessions)}
	away := make(map[*endpointCounts][]byte)
	back := make(map[*endpointCounts][]byte)
	monitored := make(map[*sessionMonitor][]byte)
	for key, client := range t.clients {
		if client.waitEnded {
			back[client.watchedEndpoint] = appendEntry(back[client.watchedEndpoint], key, client.acceptedAt)
		} else {
			away[client.watchedEndpoint] = appendEntry(away[client.watchedEndpoint], key, client.acceptedAt)
		}
		if client.inLiveMove {
			s.Live = append(s.Live, key)
		}
		if client.excused {
			s.Excused = append(s.Excused, key)
		}
		if client.refused {
			s.Refused = append(s.Refused, key)
		}
		if client.expires != 0 {
			s.Expiries = appendEntry(s.Expiries, key, client.expires)
		}
		pendingInMonitor := client.sessionMonitor != nil && !client.waitEnded
		if pendingInMonitor && len(monitored[client.sessionMonitor]) < maxSavedPerMonitor*entrySize {
			monitored[client.sessionMonitor] = appendEntry(monitored[client.sessionMonitor], key, client.acceptedAt)
		}
	}
	s.Others = away[nil] // Their watchedEndpoint is nil.
	for _, counts := range t.watched {
		s.Endpoints = append(s.Endpoints, savedEndpoint{Count: counts.snapshot(), Absences: away[counts], Back: back[counts]})
	}
	for key, b := range t.breakers {
		if key.fault == refusedLoginsFault {
			s.Refusals[key.upstream] = b.saveRefusals()
		}
	}
	for goal, monitor := range t.monitors {
		saved := savedMonitor{sessionMonitor: *monitor, Goal: goal, Keys: monitored[monitor]}
		saved.Misses, saved.trialSchedule = monitor.breaker.saveMisses()
		s.Samples = append(s.Samples, saved)
	}
	return s
}

// Restore continues to track the clients that the previous process has evicted. Call it before the tracker is used.
func (t *Tracker) Restore(s SavedTracker, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.emptySessions = s.Empty
	t.monitors = make(map[string]*sessionMonitor)
	monitorByClient := make(map[uint64]*sessionMonitor)
	for _, saved := range s.Samples {
		saved.breaker = saved.restoreBreaker(now)
		t.monitors[saved.Goal] = &saved.sessionMonitor
		for key := range decodeEntries(saved.Keys) {
			monitorByClient[key] = &saved.sessionMonitor
		}
	}
	expiries := maps.Collect(decodeEntries(s.Expiries))
	live := setOf(s.Live)
	excused := setOf(s.Excused)
	refused := setOf(s.Refused)
	restore := func(from *endpointCounts, entries []byte, back bool) {
		for key, accepted := range decodeEntries(entries) {
			t.add(key, evictedClient{
				watchedEndpoint: from, sessionMonitor: monitorByClient[key],
				acceptedAt: accepted, lastSeen: now.UnixNano(), expires: expiries[key],
				inLiveMove: live[key], waitEnded: back, excused: excused[key], refused: refused[key],
			})
		}
	}
	for _, saved := range s.Endpoints {
		counts := t.addWatched(saved.Watched, nil)
		restore(counts, saved.Absences, false)
		restore(counts, saved.Back, true)
		counts.Count = saved.Count // It includes the clients beyond maxWatchedClients, which have no entries.
	}
	restore(nil, s.Others, false)
	for upstream, r := range s.Refusals {
		r.restore(t.breakerOfLocked(refusedLoginsFault, upstream))
	}
}

// EmptySessions returns the sessions that failed live moves have created by accident, by client key. [Tracker.Save] includes them, but
// moves in flight can add more, so an upgrade passes them on again later.
func (t *Tracker) EmptySessions() map[uint64]EmptySession {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.emptySessions)
}

// AddEmptySessions takes the result of [Tracker.EmptySessions] from the previous process.
func (t *Tracker) AddEmptySessions(sessions map[uint64]EmptySession) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, e := range sessions {
		t.addEmptySession(key, e.Endpoint, e.At)
	}
}

func (b *breaker) saveRefusals() (saved savedRefusals) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, o := range b.history.recent {
		saved.Outcomes = append(saved.Outcomes, savedOutcome{Key: o.client, At: o.began, Refused: o.failed()})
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

func (s savedMonitor) restoreBreaker(now time.Time) *breaker {
	b := &breaker{fault: missingSessionsFault, trials: s.trialSchedule}
	for endpoint, misses := range s.Misses {
		for range min(misses, minHarmfulFailures) {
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

func appendEntry(b []byte, key uint64, at int64) []byte {
	b = binary.BigEndian.AppendUint64(b, key)
	return binary.BigEndian.AppendUint64(b, uint64(at))
}

func decodeEntries(b []byte) iter.Seq2[uint64, int64] {
	return func(yield func(uint64, int64) bool) {
		for len(b) >= entrySize {
			key := binary.BigEndian.Uint64(b)
			at := int64(binary.BigEndian.Uint64(b[8:]))
			if !yield(key, at) {
				return
			}
			b = b[entrySize:]
		}
	}
}
