package gossip

import (
	"math/rand/v2"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	fetchInterval = 300 * time.Millisecond
	fetchGiveUp   = 30 * time.Second // the next exchange of states tries again

	originRequests = 8 // how many members request a set from its origin; the others ask each other
)

// fetcher requests the sets of which this node has received only a sequence number, and answers such requests from other members. A set is
// all announcements of one member, its origin. Node.mu guards the fetcher.
type fetcher struct {
	catalog *catalog
	outbox  *outbox
	wake    chan<- struct{} // Wakes Node.loop, which calls requestMissing.

	missing map[string]*missingSet // By origin.
}

// missingSet is a set that exists but is not known here.
type missingSet struct {
	seq      uint64
	since    time.Time
	next     time.Time // when to request it
	requests int
}

// receiveDigest records that a set exists. It will be requested if it is newer than the known one.
func (f *fetcher) receiveDigest(origin string, seq uint64, now time.Time) {
	if origin == f.catalog.own.origin || len(f.missing) >= maxSets {
		return
	}
	if s := f.catalog.sets[origin]; s != nil && s.seq >= seq {
		return
	}
	if m := f.missing[origin]; m != nil {
		m.seq = max(m.seq, seq)
		return
	}
	f.missing[origin] = &missingSet{seq: seq, since: now, next: now.Add(rand.N(fetchInterval))}
	beat.Wake(f.wake)
}

// noteArrival ends the requests for a set, unless a still newer version is known to exist.
func (f *fetcher) noteArrival(s *set) {
	if m := f.missing[s.origin]; m != nil && m.seq <= s.seq {
		delete(f.missing, s.origin)
	}
}

// requestMissing sends the requests that are due. It returns the time of the next request, or zero if no set is missing.
func (f *fetcher) requestMissing(now time.Time) (next time.Time) {
	var due []string
	for origin, m := range f.missing {
		if now.Sub(m.since) > fetchGiveUp {
			delete(f.missing, origin)
			continue
		}
		if !now.Before(m.next) {
			due = append(due, origin)
			m.requests++
			m.next = now.Add(fetchInterval/2 + rand.N(fetchInterval))
		}
		next = earlier(next, m.next)
	}
	if len(due) > 0 {
		f.request(due)
	}
	return next
}

// request chooses a member for each set, and sends one request to each chosen member. At first only the origin has the newest set, so a few
// members request it there and the others from random members. The number of members that have it doubles with every round, and none gets
// requests from all. Every eighth request goes to the origin, in case no other member has the set.
func (f *fetcher) request(origins []string) {
	var living []string
	for name, m := range f.catalog.members {
		if m.Alive {
			living = append(living, name)
		}
	}
	if len(living) == 0 {
		return
	}
	requests := make(map[string][]digest)
	for _, origin := range origins {
		to := living[rand.IntN(len(living))]
		prefersOrigin := f.missing[origin].requests%8 == 0 || rand.IntN(len(living)) < originRequests
		if prefersOrigin && f.catalog.alive(origin) {
			to = origin
		}
		var have uint64
		if s := f.catalog.sets[origin]; s != nil {
			have = s.seq
		}
		requests[to] = append(requests[to], digest{origin, have})
	}
	for to, sets := range requests {
		message := encodeRequest(request{f.catalog.own.origin, sets})
		f.outbox.enqueue(send{to: to, encode: func() [][]byte { return [][]byte{message} }})
	}
}

// answer sends a live member the requested sets that are known here.
func (f *fetcher) answer(r request) {
	if f.catalog.alive(r.from) {
		f.outbox.enqueue(send{to: r.from, encode: func() [][]byte { return f.catalog.encodeNewerSets(r.have, time.Now()) }})
	}
}
