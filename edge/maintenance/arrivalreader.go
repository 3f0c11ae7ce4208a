package maintenance

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
)

// arrivalReader reads the logs of the other edges, and tells the tracker which evicted clients have returned there. It is not safe for
// concurrent use.
type arrivalReader struct {
	roster  roster
	tracker *evict.Tracker

	queried time.Time         // When a command has last asked for the report of this edge.
	fetched time.Time         // When this edge has last asked the others for arrivals.
	cursors map[string]cursor // How far it has read their logs, by member.
}

// cursor is how far this edge has read the log of another.
type cursor struct {
	next uint64
	read time.Time // It has read all arrivals until then.
}

func newArrivalReader(members roster, tracker *evict.Tracker) *arrivalReader {
	return &arrivalReader{roster: members, tracker: tracker, cursors: make(map[string]cursor)}
}

// noteQuery keeps the reader going for waitMemory, because a command waits for the evicted clients.
func (r *arrivalReader) noteQuery(now time.Time) { r.queried = now }

// hasArrivalLog reports whether a member is alive, and is an edge of a version that logs its arrivals.
func (p peer) hasArrivalLog() bool {
	versionHasLog := p.role == reporting || p.role == independent
	return !p.Dead && versionHasLog
}

// hasRead reports whether this edge has read all arrivals at the other edges up to a time. It is true for the zero time.
func (r *arrivalReader) hasRead(until, now time.Time) bool {
	if until.IsZero() {
		return true
	}
	for _, p := range r.roster.peers(now) {
		if p.hasArrivalLog() && r.cursors[p.Name].read.Before(until) {
			return false
		}
	}
	return true
}

// fetch asks the other edges for their logs if this edge needs them, but not more often than at queryInterval.
func (r *arrivalReader) fetch(s *snapshot, now time.Time) {
	justFetched := now.Sub(r.fetched) < queryInterval
	if justFetched || !r.needsArrivals(s, now) {
		return
	}
	r.fetched = now
	peers := r.roster.peers(now)
	maps.DeleteFunc(r.cursors, func(name string, _ cursor) bool { return !containsPeer(peers, name) })
	for _, p := range peers {
		if p.hasArrivalLog() {
			r.roster.send(p.Name, message{Fetch: &arrivalsRequest{r.cursors[p.Name].next, now}})
		}
	}
}

// needsArrivals reports whether this edge has to read the logs of the others. It has to while some of its clients are away, if a command waits or more
// clients are to be evicted. It also has to after a client has returned, because that client may have been at another edge first.
func (r *arrivalReader) needsArrivals(s *snapshot, now time.Time) bool {
	commandWaits := now.Sub(r.queried) <= waitMemory
	moreToEvict := slices.ContainsFunc(s.evictions, func(e evict.Status) bool { return e.Queued > 0 })
	returnsMatter := commandWaits || moreToEvict
	if returnsMatter && r.tracker.Expects() {
		return true
	}
	hasUncheckedReturn := func(count evict.Count) bool { return !r.hasRead(count.Returned, now) }
	return slices.ContainsFunc(r.tracker.Counts(), hasUncheckedReturn)
}

// take ends the absence of the clients that another edge has connected.
func (r *arrivalReader) take(from string, p *arrivalsPage, now time.Time) {
	indexes := bytes.NewReader(p.Indexes)
	for entries := p.Entries; len(entries) >= arrivalSize; entries = entries[arrivalSize:] {
		var o outcome
		if i, err := binary.ReadUvarint(indexes); err == nil && i < uint64(len(p.Outcomes)) {
			o = p.Outcomes[i]
		}
		age := time.Duration(binary.BigEndian.Uint64(entries[8:])) * time.Microsecond
		// The page was made after the request was sent, so this is the earliest time at which the client can have arrived.
		r.tracker.ArrivedElsewhere(o.arrival(binary.BigEndian.Uint64(entries), p.Sent.Add(-age)), now)
	}
	r.advanceCursor(from, p, now)
}

// advanceCursor notes how far this edge has read the log of another, and asks for the next page if there is one. A page that is late or repeated neither
// moves the cursor back nor causes a request.
func (r *arrivalReader) advanceCursor(from string, p *arrivalsPage, now time.Time) {
	at := r.cursors[from]
	isLastPage := !p.More
	if isLastPage && p.Sent.After(at.read) {
		at.read = p.Sent
	}
	hasNewArrivals := p.Next > at.next
	if !isLastPage && hasNewArrivals {
		r.roster.send(from, message{Fetch: &arrivalsRequest{p.Next, now}})
	}
	at.next = max(at.next, p.Next)
	r.cursors[from] = at
}

// lacksArrivals reports whether unread logs of other edges could change the count of an endpoint. A client that seems to be away may have arrived at
// another edge, and one that has returned may have lost its session at another edge first.
func (r *arrivalReader) lacksArrivals(count evict.Count, stranded bool, now time.Time) bool {
	awaitsClients := count.Away > 0 && !stranded
	if awaitsClients && !r.hasRead(now.Add(-reportLifetime), now) {
		return true
	}
	return !r.hasRead(count.Returned, now)
}
