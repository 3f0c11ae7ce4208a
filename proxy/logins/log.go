package logins

import (
	"maps"
	"math"
	"math/bits"
	"sync"
	"time"
)

const (
	// settleTime is how long a connection must last until its client counts as served.
	settleTime = 2 * time.Second
	// memory is how long a client counts as failing after its latest attempt. It exceeds the longest backoff of common libraries.
	memory = 30 * time.Minute
	// maxEntries bounds each table of a log. A full one keeps a sample.
	maxEntries = 4096
)

// Log has the logins of a listener. The zero value is empty. It is safe for concurrent use.
type Log struct {
	mu        sync.Mutex
	tallies   map[Place]Tally
	unsettled map[uint64]login   // By connection.
	failing   map[uint64]Failing // By identity.
	served    map[uint64]uint64  // By address: one of 64 bits for each client that was served from there.
	names     map[uint64]bool    // Of the clients that were served.
}

type login struct {
	Attempt
	at time.Time
}

// hasLasted reports whether the connection is old enough for its result to be final.
func (one login) hasLasted(now time.Time) bool { return now.Sub(one.at) >= settleTime }

// Report is what a log knows at one moment.
type Report struct {
	Tallies map[Place]Tally
	Failing []Failing
}

// Tally counts the attempts since the previous report.
type Tally struct {
	Served, Failed int
	Blocked        int       // Failing clients that an operator has shut out.
	ServedAt       time.Time // When the latest of the served clients logged in.
	Unsettled      int       // Open connections that are refused, or too young to count as served.
}

// Failing is a client whose latest attempt has failed. Without a name, it stands for all such clients of its address.
type Failing struct {
	Attempt       // The latest one.
	Since, Latest time.Time
	Attempts      int
	Elsewhere     bool // Another endpoint has served it since.
	WasServed     bool // A client with its name has been served.
	Neighbours    int  // About how many clients have been served from its address.
}

// Fail records an attempt that has ended without a connection to an endpoint.
func (l *Log) Fail(a Attempt, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.record(login{a, now})
}

// Block forgets the failures of a client that is now refused on purpose.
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

// Begin records an attempt that has a connection to an endpoint. Unless it has failed, its result is open until that has lasted or ended.
func (l *Log) Begin(connection uint64, a Attempt, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.unsettled) >= maxEntries { // The result cannot be awaited, so the attempt counts as it looks now.
		l.record(login{a, now})
		return
	}
	if a.Failure != nil {
		l.record(login{a, now})
	}
	put(&l.unsettled, connection, login{a, now})
}

// Cancel forgets a connection whose result is recorded otherwise.
func (l *Log) Cancel(connection uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.unsettled, connection)
}

// End records the end of a connection that its endpoint had accepted. The failure applies if the connection has not lasted, and may be nil.
func (l *Log) End(connection uint64, c Client, failure *Failure, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	one, open := l.unsettled[connection]
	if !open {
		l.noteServed(c) // It may have logged in at the previous process.
		return
	}
	delete(l.unsettled, connection)
	if !one.hasLasted(now) {
		one.Failure = failure
	}
	l.record(one)
}

// Report returns the failing clients, and takes the tallies. Call it every few seconds.
func (l *Log) Report(now time.Time) Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settle(now)
	maps.DeleteFunc(l.failing, func(_ uint64, f Failing) bool { return now.Sub(f.Latest) >= memory })
	r := Report{Tallies: l.tallies, Failing: make([]Failing, 0, len(l.failing))}
	l.tallies = nil
	for _, f := range l.failing {
		f.WasServed = l.names[f.Client.Name]
		f.Neighbours = l.servedFrom(f.Client.Address)
		r.Failing = append(r.Failing, f)
	}
	return r
}

// settle counts the connections that have lasted as served, and the others as unsettled. It needs l.mu, as do the following methods.
func (l *Log) settle(now time.Time) {
	for connection, one := range l.unsettled {
		if !one.hasLasted(now) {
			t := l.tallies[one.Place]
			t.Unsettled++
			put(&l.tallies, one.Place, t)
			continue
		}
		delete(l.unsettled, connection)
		if one.Failure == nil { // Begin has recorded a failure already.
			l.record(one)
		}
	}
}

// record counts an attempt whose result is known.
func (l *Log) record(one login) {
	t := l.tallies[one.Place]
	if one.Failure != nil {
		t.Failed++
		l.noteFailing(one)
	} else {
		t.Served++
		t.ServedAt = later(t.ServedAt, one.at)
		l.noteServed(one.Client)
		l.noteRecovery(one)
	}
	put(&l.tallies, one.Place, t)
}

// noteFailing adds an attempt to the failures of its client. They begin anew if the client has been served since the previous one.
func (l *Log) noteFailing(one login) {
	f, known := l.failing[one.Client.identity()]
	if !known || f.Elsewhere {
		f = Failing{Since: one.at}
	}
	f.Attempt = one.Attempt
	f.Latest = one.at
	f.Attempts++
	put(&l.failing, one.Client.identity(), f)
}

// noteServed remembers the client's name, and sets its bit for its address and that of its load balancer. Clients without a name are
// told apart by their port.
func (l *Log) noteServed(c Client) {
	device := uint64(c.Port)
	if c.Name != 0 {
		device = c.Name
		put(&l.names, c.Name, true)
	}
	for _, address := range [...]uint64{c.Address, c.Peer} {
		if address != 0 {
			put(&l.served, address, l.served[address]|1<<(device%64))
		}
	}
}

// noteRecovery ends the failures of a client that is served, including those from before its name was known.
func (l *Log) noteRecovery(one login) {
	for _, identity := range [...]uint64{one.Client.Name, one.Client.Address} {
		f, found := l.failing[identity]
		if !found {
			continue
		}
		sharedAddress := f.Client.Name == 0 && l.servedFrom(identity) > 1
		failedAtOtherEndpoint := f.Place.Endpoint != "" && f.Place != one.Place
		switch {
		case sharedAddress && f.Attempts > 1: // The failures may be those of its neighbours, so only half of them are forgotten.
			f.Attempts /= 2
			l.failing[identity] = f
		case failedAtOtherEndpoint: // That still counts against the other endpoint.
			f.Elsewhere = true
			l.failing[identity] = f
		default:
			delete(l.failing, identity)
		}
	}
}

// servedFrom returns about how many clients have been served from an address. If all bits are set, it may be any number.
func (l *Log) servedFrom(address uint64) int {
	n := bits.OnesCount64(l.served[address])
	if n == 64 {
		return math.MaxInt32
	}
	return n
}

// put sets an entry of a table, which may be nil. A full table loses a random entry.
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
