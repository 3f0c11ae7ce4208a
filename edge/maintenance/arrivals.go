package maintenance

import (
	"encoding/binary"
	"sync"
	"time"
	"unique"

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

// page returns the arrivals that follow those which another edge has read. It begins with the oldest one if the log has dropped some of them.
func (l *arrivalLog) page(r arrivalsRequest, now time.Time) *arrivalsPage {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := min(max(r.After, l.oldest()), l.count)
	p := &arrivalsPage{Sent: r.Sent, Next: min(first+maxPage, l.count)}
	p.More = p.Next < l.count
	indexes := make(map[unique.Handle[outcome]]int)
	for n := first; n < p.Next; n++ {
		a := l.entries[n%maxArrivals]
		age := max(now.Sub(time.Unix(0, a.at)), 0)
		p.Entries = binary.BigEndian.AppendUint64(p.Entries, a.key)
		p.Entries = binary.BigEndian.AppendUint64(p.Entries, uint64(age.Microseconds()))
		if _, listed := indexes[a.outcome]; !listed {
			indexes[a.outcome] = len(p.Outcomes)
			p.Outcomes = append(p.Outcomes, a.outcome.Value())
		}
		p.Indexes = binary.AppendUvarint(p.Indexes, uint64(indexes[a.outcome]))
	}
	return p
}

// oldest returns the number of the oldest arrival that the log still has. l.mu is held.
func (l *arrivalLog) oldest() uint64 { return l.count - uint64(len(l.entries)) }

// missing returns the latest arrivals that have found no session, in their order.
func (l *arrivalLog) missing() (found []served.Arrival) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := l.oldest(); n < l.count; n++ {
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
	if c.latest.Load().logsArrival(a, now) {
		c.arrivals.add(a)
	}
}

// logsArrival reports whether an arrival belongs in the log: the client was accepted lately, and another edge or the next process may look for it.
func (s *snapshot) logsArrival(a served.Arrival, now time.Time) bool {
	accepted := a.Endpoint != ""
	hasReaders := s.view.Member || s.process.Upgrading
	if !accepted || !hasReaders {
		return false
	}
	// A client without a session is looked for only if it had one before, which is too rare to let such clients fill the log except during a drain.
	mayHaveHadSession := a.HasID && s.draining
	if !a.Persistent && !mayHaveHadSession {
		return false
	}
	return now.Sub(a.At) < maxArrivalAge
}
