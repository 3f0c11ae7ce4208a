package maintenance

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
)

// arrivalReader finds the clients that this edge has evicted and that have reconnected through another edge. It fetches each edge's
// [arrivalLog], a list of recently connected clients, and passes the entries to the tracker. It is not safe for concurrent use.
type arrivalReader struct {
	roster  roster
	tracker *evict.Tracker

	lastQuery time.Time // When a waiting drain command last asked for this edge's progress.
	lastFetch time.Time
	cursors   map[string]cursor // By the member's name.
}

// cursor is how far this edge has read another edge's arrival log.
type cursor struct {
	next      uint64    // The sequence number of the first unread arrival.
	readUntil time.Time // All arrivals up to this time have been read.
}

func newArrivalReader(members roster, tracker *evict.Tracker) *arrivalReader {
	return &arrivalReader{roster: members, tracker: tracker, cursors: make(map[string]cursor)}
}

// recordQuery tells the reader that a command waits for the evicted clients. The command counts as waiting until waitIdleTimeout passes.
func (r *arrivalReader) recordQuery(now time.Time) { r.lastQuery = now }

// hasArrivalLog reports whether a member is alive, and is known to be a supported edge.
func (p peer) hasArrivalLog() bool {
	isSupportedEdge := p.role == cooperatingEdge || p.role == independentEdge
	return !p.Dead && isSupportedEdge
}

// hasReadUntil reports whether this edge has read all arrivals at the other edges up to a time. It is true for the zero time.
func (r *arrivalReader) hasReadUntil(until, now time.Time) bool {
	if until.IsZero() {
		return true
	}
	for _, p := range r.roster.peers(now) {
		if p.hasArrivalLog() && r.cursors[p.Name].readUntil.Before(until) {
			return false
		}
	}
	return true
}

// fetch asks the other edges for their logs if this edge needs them, at most once per queryInterval.
func (r *arrivalReader) fetch(s *snapshot, now time.Time) {
	justFetched := now.Sub(r.lastFetch) < queryInterval
	if justFetched || !r.needsArrivals(s, now) {
		return
	}
	r.lastFetch = now
	peers := r.roster.peers(now)
	maps.DeleteFunc(r.cursors, func(name string, _ cursor) bool { return !containsPeer(peers, name) })
	for _, p := range peers {
		if p.hasArrivalLog() {
			r.roster.send(p.Name, message{Fetch: &arrivalsRequest{After: r.cursors[p.Name].next, Sent: now}})
		}
	}
}

// needsArrivals reports whether this edge has to read the other edges' logs. There are two reasons:
//   - Evicted clients have not reconnected yet, and a command waits or more clients are to be evicted.
//   - A client seems to have resumed its session, but may have got an empty one through another edge just before. Only that edge's log
//     shows that the real session was lost.
func (r *arrivalReader) needsArrivals(s *snapshot, now time.Time) bool {
	commandWaits := now.Sub(r.lastQuery) <= waitIdleTimeout
	moreToEvict := slices.ContainsFunc(s.evictions, func(e evict.Status) bool { return e.Queued > 0 })
	returnsMatter := commandWaits || moreToEvict
	if returnsMatter && r.tracker.Expects() {
		return true
	}
	return slices.ContainsFunc(r.tracker.Counts(), func(count evict.Count) bool { return r.hasUncheckedReturn(count, now) })
}

func (r *arrivalReader) hasUncheckedReturn(count evict.Count, now time.Time) bool {
	latestReturnTime := count.Returned
	return !r.hasReadUntil(latestReturnTime, now)
}

// applyPage decodes a page of another edge's log, and tells the tracker that its clients have connected there. An entry has 8 bytes
// for the client's key and 8 for its age. A parallel list of varints selects each entry's outcome: its endpoint and Session Present.
func (r *arrivalReader) applyPage(from string, page *arrivalsPage, now time.Time) {
	indexes := bytes.NewReader(page.Indexes)
	for entries := page.Entries; len(entries) >= arrivalSize; entries = entries[arrivalSize:] {
		var o outcome
		if i, err := binary.ReadUvarint(indexes); err == nil && i < uint64(len(page.Outcomes)) {
			o = page.Outcomes[i]
		}
		clientKey := binary.BigEndian.Uint64(entries)
		age := time.Duration(binary.BigEndian.Uint64(entries[8:])) * time.Microsecond
		earliestArrival := page.Sent.Add(-age) // page.Sent echoes when this edge sent its request. The age was measured later.
		r.tracker.ArrivedElsewhere(o.arrival(clientKey, earliestArrival), now)
	}
	r.advanceCursor(from, page, now)
}

// advanceCursor moves the cursor past a page, and requests the next page if there is one. A late or repeated page neither moves the cursor
// back nor causes a request.
func (r *arrivalReader) advanceCursor(from string, page *arrivalsPage, now time.Time) {
	cur := r.cursors[from]
	isLastPage := !page.More
	if isLastPage && page.Sent.After(cur.readUntil) {
		cur.readUntil = page.Sent
	}
	hasNewArrivals := page.Next > cur.next
	if !isLastPage && hasNewArrivals {
		r.roster.send(from, message{Fetch: &arrivalsRequest{After: page.Next, Sent: now}})
	}
	cur.next = max(cur.next, page.Next)
	r.cursors[from] = cur
}

// lacksArrivals reports whether unread arrivals could change the count of an endpoint's evicted clients, for the reasons in needsArrivals.
// upstreamEmptied means that all endpoints of the upstream are drained, so that no client is expected to reconnect.
func (r *arrivalReader) lacksArrivals(count evict.Count, upstreamEmptied bool, now time.Time) bool {
	awaitsClients := count.Away > 0 && !upstreamEmptied
	freshEnough := now.Add(-reportLifetime) // A log may be as old as another edge's progress report.
	if awaitsClients && !r.hasReadUntil(freshEnough, now) {
		return true
	}
	return r.hasUncheckedReturn(count, now)
}
