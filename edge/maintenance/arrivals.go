package maintenance

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// maxArrivals is the length of the log, which then takes 2 MiB. An edge that misses clients reads it every second.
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
	key uint64
	at  int64 // Nanoseconds since the epoch.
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
	Next    uint64    `json:"next"`
	More    bool      `json:"more,omitempty"`
}

func (l *arrivalLog) add(key uint64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) < maxArrivals {
		l.entries = append(l.entries, arrival{})
	}
	l.entries[l.count%maxArrivals] = arrival{key, at.UnixNano()}
	l.count++
}

func (l *arrivalLog) page(r arrivalsRequest, now time.Time) *arrivalsPage {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := min(max(r.After, l.count-uint64(len(l.entries))), l.count)
	p := &arrivalsPage{Sent: r.Sent, Next: min(first+maxPage, l.count)}
	p.More = p.Next < l.count
	for n := first; n < p.Next; n++ {
		a := l.entries[n%maxArrivals]
		age := max(now.Sub(time.Unix(0, a.at)), 0)
		p.Entries = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(p.Entries, a.key), uint64(age.Microseconds()))
	}
	return p
}

// fetchArrivals asks the other edges for their logs while clients of this one are away, and a command waits or more clients are being evicted. c.mu is held.
func (c *Coordinator) fetchArrivals(now time.Time) {
	x := &c.exchange
	if now.Sub(x.fetched) < queryInterval || now.Sub(x.queried) > waitMemory && !c.reconciler.Busy() {
		return
	}
	away := 0
	for _, count := range c.tracker.Counts() {
		away += count.Away
	}
	if away == 0 {
		return
	}
	x.fetched = now
	peers := c.peers(now)
	maps.DeleteFunc(x.cursors, func(name string, _ uint64) bool {
		return !slices.ContainsFunc(peers, func(p peer) bool { return p.Name == name })
	})
	for _, p := range peers {
		if !p.Dead && (p.role == reporting || p.role == independent) {
			c.send(p.Name, message{Fetch: &arrivalsRequest{x.cursors[p.Name], now}})
		}
	}
}

// takeArrivals ends the absence of the clients that another edge has connected. c.mu is held.
func (c *Coordinator) takeArrivals(from string, p *arrivalsPage, now time.Time) {
	for entries := p.Entries; len(entries) >= arrivalSize; entries = entries[arrivalSize:] {
		age := time.Duration(binary.BigEndian.Uint64(entries[8:])) * time.Microsecond
		// The page was made after the request was sent, so this is the earliest time at which the client can have arrived.
		c.tracker.ArrivedElsewhere(binary.BigEndian.Uint64(entries), p.Sent.Add(-age))
	}
	if p.Next <= c.exchange.cursors[from] {
		return
	}
	c.exchange.cursors[from] = p.Next
	if p.More {
		c.send(from, message{Fetch: &arrivalsRequest{p.Next, now}})
	}
}
