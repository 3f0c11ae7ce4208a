package logins

import (
	"maps"
	"math"
	"math/bits"
	"sync"
	"time"
)

const (
	// settleTime is how long a connection must last until its login counts as successful, or "served". Until then the login is "unsettled".
	settleTime = 2 * time.Second
	// failureRetention is how long a client counts as failing after its latest attempt. It exceeds the longest backoff of common libraries.
	failureRetention = 30 * time.Minute
	// maxEntries bounds each map of a [Log]. A full map evicts random entries, and so keeps a sample.
	maxEntries = 4096
)

// Log records the recent logins at one listener: how many were served or have failed, and which clients are failing. Package proxy writes
// to it, and a [Judge] reads its [Report]. The zero value is empty. It is safe for concurrent use.
type Log struct {
	mu          sync.Mutex
	tallies     map[Place]Tally
	unsettled   map[uint64]login   // Connections younger than settleTime, by connection id.
	failing     map[uint64]Failing // By the hash of the client's name (client id or certificate name), or else of its address.
	servedBits  map[uint64]uint64  // By address hash. Each served client sets one bit, so the popcount estimates the clients there.
	servedNames map[uint64]bool    // By name hash.
}

type login struct {
	Attempt
	at time.Time
}

// hasLasted reports whether the connection is old enough for its result to be final.
func (entry login) hasLasted(now time.Time) bool { return now.Sub(entry.at) >= settleTime }

// Report is what a log knows at one moment.
type Report struct {
	Tallies map[Place]Tally
	Failing []Failing
}

// Tally counts the attempts since the previous report.
type Tally struct {
	Served, Failed int
	Blocked        int       // Failing clients that an operator has blocked.
	ServedAt       time.Time // When the latest of the served clients logged in.
	Unsettled      int       // Open connections younger than settleTime, even if their login has already failed.
}

// Failing is a client whose latest attempt has failed. If its name is unknown, the entry stands for all nameless clients at its address.
type Failing struct {
	Attempt                 // The latest one.
	Since, Latest time.Time // The first and the latest failure.
	Attempts      int
	Elsewhere     bool // The client was served elsewhere, by another endpoint, after its latest failure.
	WasServed     bool // A client with its name has been served.
	Neighbours    int  // About how many clients have been served from its address.
}

// Fail records an attempt that has ended without a connection to an endpoint.
func (l *Log) Fail(a Attempt, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.record(login{a, now})
}

// Block notes that an operator has blocked the client, and forgets its failures.
func (l *Log) Block(c Client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, found := l.failing[c.identity()]
	if !found {
		return
	}
	delete(l.failing, c.identity())
	t := l.tallies[f.Place]
	t.Blocked++
	put(&l.tallies, f.Place, t)
}

// Begin records an attempt that has reached an endpoint. A failure counts at once. Otherwise the attempt stays unsettled until the
// connection has lasted for settleTime, or has ended.
func (l *Log) Begin(connection uint64, a Attempt, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.unsettled) >= maxEntries { // There is no room to track the attempt, so count it at once.
		l.record(login{a, now})
		return
	}
	if a.Failure != nil {
		l.record(login{a, now})
	}
	put(&l.unsettled, connection, login{a, now}) // Even after a failure, so that the Judge does not count it as a connected client.
}

// Cancel forgets a connection without recording a result. It is called instead of End if Begin has already recorded a failure, or if the
// connection could not be relayed.
func (l *Log) Cancel(connection uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.unsettled, connection)
}

// End records the end of a connection that its endpoint had accepted. failure may be nil, and counts only if the connection has ended
// within settleTime.
func (l *Log) End(connection uint64, c Client, failure *Failure, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry, isUnsettled := l.unsettled[connection]
	if !isUnsettled {
		l.noteServed(c) // Usually a repeat, but this Log has not seen the login if the previous process handled it.
		return
	}
	delete(l.unsettled, connection)
	if !entry.hasLasted(now) {
		entry.Failure = failure
	}
	l.record(entry)
}

// Report returns the failing clients, and returns and resets the tallies. Call it every few seconds.
func (l *Log) Report(now time.Time) Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settle(now)
	maps.DeleteFunc(l.failing, func(_ uint64, f Failing) bool { return now.Sub(f.Latest) >= failureRetention })
	r := Report{Tallies: l.tallies, Failing: make([]Failing, 0, len(l.failing))}
	l.tallies = nil
	for _, f := range l.failing {
		f.WasServed = l.servedNames[f.Client.Name]
		f.Neighbours = l.servedFrom(f.Client.Address)
		r.Failing = append(r.Failing, f)
	}
	return r
}

// settle counts the connections that have lasted as served, and the others as unsettled. It needs l.mu, as do the following methods.
func (l *Log) settle(now time.Time) {
	for connection, entry := range l.unsettled {
		if !entry.hasLasted(now) {
			t := l.tallies[entry.Place]
			t.Unsettled++
			put(&l.tallies, entry.Place, t)
			continue
		}
		delete(l.unsettled, connection)
		if entry.Failure == nil { // Otherwise Begin has already recorded it.
			l.record(entry)
		}
	}
}

// record counts an attempt whose result is known.
func (l *Log) record(entry login) {
	t := l.tallies[entry.Place]
	if entry.Failure != nil {
		t.Failed++
		l.noteFailing(entry)
	} else {
		t.Served++
		t.ServedAt = later(t.ServedAt, entry.at)
		l.noteServed(entry.Client)
		l.noteRecovery(entry)
	}
	put(&l.tallies, entry.Place, t)
}

// noteFailing adds an attempt to its client's entry. The entry restarts if the client has been served since its previous failure.
func (l *Log) noteFailing(entry login) {
	f, known := l.failing[entry.Client.identity()]
	if !known || f.Elsewhere {
		f = Failing{Since: entry.at}
	}
	f.Attempt = entry.Attempt
	f.Latest = entry.at
	f.Attempts++
	put(&l.failing, entry.Client.identity(), f)
}

// noteServed remembers the client's name. It also sets the client's bit in servedBits, both for its own address and for the TCP
// peer's, which may be a load balancer.
func (l *Log) noteServed(c Client) {
	bitSelector := uint64(c.Port)
	if c.hasName() {
		bitSelector = c.Name
		put(&l.servedNames, c.Name, true)
	}
	for _, address := range [...]uint64{c.Address, c.Peer} {
		if address != 0 {
			put(&l.servedBits, address, l.servedBits[address]|1<<(bitSelector%64))
		}
	}
}

// noteRecovery clears the failures of a client that has now been served. They may be stored under its name or under its address.
func (l *Log) noteRecovery(entry login) {
	for _, identity := range [...]uint64{entry.Client.Name, entry.Client.Address} {
		f, found := l.failing[identity]
		if !found {
			continue
		}
		sharedAddress := !f.Client.hasName() && l.servedFrom(identity) > 1
		failedAtOtherEndpoint := f.Place.Endpoint != "" && f.Place != entry.Place
		switch {
		case sharedAddress && f.Attempts > 1: // Other clients at the address may have caused the failures, so forget only half.
			f.Attempts /= 2
			l.failing[identity] = f
		case failedAtOtherEndpoint: // Keep the failure, which still counts against the endpoint where it happened.
			f.Elsewhere = true
			l.failing[identity] = f
		default:
			delete(l.failing, identity)
		}
	}
}

// servedFrom returns about how many clients have been served from an address. If all bits are set, it may be any number.
func (l *Log) servedFrom(address uint64) int {
	n := bits.OnesCount64(l.servedBits[address])
	if n == 64 {
		return math.MaxInt32
	}
	return n
}

// put sets an entry of a map, which it allocates if necessary. Beyond maxEntries, it evicts a random entry.
func put[K comparable, V any](table *map[K]V, key K, value V) {
	if *table == nil {
		*table = make(map[K]V)
	}
	(*table)[key] = value
	if len(*table) <= maxEntries {
		return
	}
	for other := range *table {
		delete(*table, other)
		return
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
