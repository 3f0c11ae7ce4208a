package maintenance

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"
	"unique"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxArrivals is the length of the log, which then takes 3 MiB. An edge that misses clients reads it every second.
	maxArrivals = 1 << 17
	// maxPage is the number of arrivals in one message.
	maxPage = 1 << 15
	// arrivalSize is the size of an encoded arrival: the key of the client, and its age in microseconds.
	arrivalSize = 16
	// maxArrivalAge keeps the connections that an upgrade brings from displacing those that other edges may still look for.
	maxArrivalAge = 10 * time.Minute
)

// arrivalLog holds the latest clients with persistent sessions that this edge has connected. It is always kept, because an evicted client may arrive here before the
// drain that has evicted it. It is safe for concurrent use.
type arrivalLog struct {
	mu      sync.Mutex
	entries []arrival // A ring, once it is full.
	count   uint64    // Of all arrivals so far.
}

type arrival struct {
	key     uint64
	at      int64 // Nanoseconds since the epoch.
	outcome unique.Handle[outcome]
}

// outcome is where a client has arrived, and whether it has found its session there.
type outcome struct {
	Endpoint string         `json:"endpoint"`
	Name     string         `json:"name,omitempty"`
	Session  served.Session `json:"session,omitempty"`
}

func (o outcome) arrival(key uint64, at time.Time) served.Arrival {
	return served.Arrival{Key: key, At: at, Endpoint: o.Endpoint, Name: o.Name, Session: o.Session}
}

// cursor is how far this edge has read the log of another.
type cursor struct {
	next uint64
	read time.Time // It has read all arrivals until then.
}

// arrivalsRequest asks an edge for its log.
type arrivalsRequest struct {
	After uint64    `json:"after"` // How many arrivals the sender has read.
	Sent  time.Time `json:"sent"`  // By the clock of the sender, which gets it back.
}

// arrivalsPage is a part of the log. It has ages instead of times, so that the clocks of two edges need not agree.
type arrivalsPage struct {
	Sent    time.Time `json:"sent"` // That of the request.
	Entries []byte    `json:"entries,omitempty"`
	// Indexes has a varint for each entry, which selects one of Outcomes. Older versions send neither.
	Indexes  []byte    `json:"indexes,omitempty"`
	Outcomes []outcome `json:"outcomes,omitempty"`
	Next     uint64    `json:"next"`
	More     bool      `json:"more,omitempty"`
}

func (l *arrivalLog) add(a served.Arrival) {
	entry := arrival{a.Key, a.At.UnixNano(), unique.Make(outcome{a.Endpoint, a.Name, a.Session})}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) < maxArrivals {
		l.entries = append(l.entries, arrival{})
	}
	l.entries[l.count%maxArrivals] = entry
	l.count++
}

func (l *arrivalLog) page(r arrivalsRequest, now time.Time) *arrivalsPage {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := min(max(r.After, l.count-uint64(len(l.entries))), l.count)
	p := &arrivalsPage{Sent: r.Sent, Next: min(first+maxPage, l.count)}
	p.More = p.Next < l.count
	indexes := make(map[unique.Handle[outcome]]int)
	for n := first; n < p.Next; n++ {
		a := l.entries[n%maxArrivals]
		age := max(now.Sub(time.Unix(0, a.at)), 0)
		p.Entries = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(p.Entries, a.key), uint64(age.Microseconds()))
		if _, listed := indexes[a.outcome]; !listed {
			indexes[a.outcome], p.Outcomes = len(p.Outcomes), append(p.Outcomes, a.outcome.Value())
		}
		p.Indexes = binary.AppendUvarint(p.Indexes, uint64(indexes[a.outcome]))
	}
	return p
}

// missing returns the latest arrivals that have found no session, in their order.
func (l *arrivalLog) missing() (found []served.Arrival) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := l.count - uint64(len(l.entries)); n < l.count; n++ {
		a := l.entries[n%maxArrivals]
		if o := a.outcome.Value(); o.Session == served.Missing {
			found = append(found, o.arrival(a.key, time.Unix(0, a.at)))
		}
	}
	return found[max(len(found)-maxPage, 0):]
}

// Arrived takes note of a client that an upstream has accepted or refused.
func (c *Coordinator) Arrived(a served.Arrival, now time.Time) {
	c.tracker.Arrived(a)
	// A client without a session is looked for only if it had one before, which is too rare to let such clients fill the log all the time.
	s := c.latest.Load()
	if a.Endpoint != "" && (a.Persistent || a.HasID && s.draining) && now.Sub(a.At) < maxArrivalAge && (s.view.Member || s.process.Upgrading) {
		c.arrivals.add(a)
	}
}

// logged reports whether a member keeps a log that can be read.
func (p peer) logged() bool { return !p.Dead && (p.role == reporting || p.role == independent) }

// hasRead reports whether this edge has read all arrivals at the other edges up to a time. c.mu is held.
func (c *Coordinator) hasRead(until, now time.Time) bool {
	return until.IsZero() || !slices.ContainsFunc(c.peers(now), func(p peer) bool { return p.logged() && c.exchange.cursors[p.Name].read.Before(until) })
}

// fetchArrivals asks the other edges for their logs while clients of this one are away, and a command waits or more clients are to be evicted. It
// also asks after a client has returned, which may have been at another edge first. c.mu is held.
func (c *Coordinator) fetchArrivals(s *snapshot, now time.Time) {
	x := &c.exchange
	if now.Sub(x.fetched) < queryInterval {
		return
	}
	wanted := now.Sub(x.queried) <= waitMemory || slices.ContainsFunc(s.evictions, func(e evict.Status) bool { return e.Queued > 0 })
	if !(wanted && c.tracker.Expects()) && !slices.ContainsFunc(c.tracker.Counts(), func(n evict.Count) bool { return !c.hasRead(n.Returned, now) }) {
		return
	}
	x.fetched = now
	peers := c.peers(now)
	maps.DeleteFunc(x.cursors, func(name string, _ cursor) bool {
		return !slices.ContainsFunc(peers, func(p peer) bool { return p.Name == name })
	})
	for _, p := range peers {
		if p.logged() {
			c.send(p.Name, message{Fetch: &arrivalsRequest{x.cursors[p.Name].next, now}})
		}
	}
}

// takeArrivals ends the absence of the clients that another edge has connected. c.mu is held.
func (c *Coordinator) takeArrivals(from string, p *arrivalsPage, now time.Time) {
	indexes := bytes.NewReader(p.Indexes)
	for entries := p.Entries; len(entries) >= arrivalSize; entries = entries[arrivalSize:] {
		var o outcome
		if i, err := binary.ReadUvarint(indexes); err == nil && i < uint64(len(p.Outcomes)) {
			o = p.Outcomes[i]
		}
		age := time.Duration(binary.BigEndian.Uint64(entries[8:])) * time.Microsecond
		// The page was made after the request was sent, so this is the earliest time at which the client can have arrived.
		c.tracker.ArrivedElsewhere(o.arrival(binary.BigEndian.Uint64(entries), p.Sent.Add(-age)), now)
	}
	at := c.exchange.cursors[from]
	if !p.More && p.Sent.After(at.read) {
		at.read = p.Sent
	}
	if p.More && p.Next > at.next {
		c.send(from, message{Fetch: &arrivalsRequest{p.Next, now}})
	}
	at.next = max(at.next, p.Next)
	c.exchange.cursors[from] = at
}
