// Package logins finds out whether most clients fail to log in.
//
// Counters of attempts cannot tell that. Three devices with a wrong password that retry every second make most attempts fail on a
// healthy edge, where everybody else just stays connected. So this package counts clients, each with the result of its latest attempt.
package logins

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// memory is how long a client counts after its latest attempt.
	memory = time.Minute
	// maxEntries bounds a log. With more clients it keeps a sample of them.
	maxEntries = 1024
	// maxThinning keeps one client in 65,536, which is enough for a million logins a second.
	maxThinning = 16
)

// Attempt is one attempt of a client to log in.
type Attempt struct {
	Client   uint64 // A hash of its client id, or of its address.
	Endpoint string // The address of the endpoint that had the last word, if any.
	Failure  *Failure
}

// Failure is why an attempt has failed.
type Failure struct {
	Reason       string // As in the access log.
	What, Remedy string // Failures with the same reason and remedy have the same cause.
	// Doubtful means that nothing shows that the client is a device. A port scanner fails in the same way.
	Doubtful bool
}

// Log has the latest attempt of each recent client of a listener at each endpoint. The zero value is empty. It is safe for concurrent use.
type Log struct {
	// thinning is the number of low bits that are zero in the hashes of the sample. In a storm, most attempts therefore take no lock.
	thinning atomic.Uint32

	mu      sync.Mutex
	entries map[key]entry
}

type key struct {
	client   uint64
	endpoint string
}

type entry struct {
	failure  *Failure  // nil after a success
	since    time.Time // When it began to fail, or its latest success.
	latest   time.Time
	failures int
	weight   int // How many clients it stands for.
}

// Add records an attempt.
func (l *Log) Add(a Attempt, now time.Time) {
	if !sampled(a.Client, l.thinning.Load()) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.entries == nil {
		l.entries = make(map[key]entry)
	}
	k := key{a.Client, a.Endpoint}
	e, known := l.entries[k]
	if !known && !l.makeSpace(a.Client, now) {
		return
	}
	if e.failure == nil || a.Failure == nil {
		e.since = now
	}
	if a.Failure != nil {
		e.failures++
	}
	e.failure, e.latest, e.weight = a.Failure, now, 1<<l.thinning.Load()
	l.entries[k] = e
}

func sampled(client uint64, thinning uint32) bool { return client&(1<<thinning-1) == 0 }

// makeSpace halves the sample if the log is full, and reports whether a new client can be added. l.mu is held.
func (l *Log) makeSpace(client uint64, now time.Time) bool {
	if len(l.entries) >= maxEntries && l.thinning.Load() < maxThinning {
		thinning := l.thinning.Add(1)
		for k, e := range l.entries {
			if e.weight = 1 << thinning; sampled(k.client, thinning) && now.Sub(e.latest) < memory {
				l.entries[k] = e
			} else {
				delete(l.entries, k)
			}
		}
	}
	return len(l.entries) < maxEntries && sampled(client, l.thinning.Load())
}

// HasFailures reports whether [Log.Recent] has any, at a fraction of its cost. Call one of them every few seconds, because they also make
// the sample denser after a storm.
func (l *Log) HasFailures(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(now)
	for _, e := range l.entries {
		if e.failure != nil {
			return true
		}
	}
	return false
}

// expire needs l.mu.
func (l *Log) expire(now time.Time) {
	maps.DeleteFunc(l.entries, func(_ key, e entry) bool { return now.Sub(e.latest) >= memory })
	if n := l.thinning.Load(); len(l.entries) == 0 {
		l.thinning.Store(0)
	} else if n > 0 && len(l.entries) < maxEntries/4 {
		l.thinning.Store(n - 1)
	}
}

// Recent returns the attempts of the last minute.
func (l *Log) Recent(now time.Time) Sample {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(now)
	s := make(Sample, 0, len(l.entries))
	for k, e := range l.entries {
		s = append(s, result{k, e})
	}
	return s
}
