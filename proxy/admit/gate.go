package admit

import (
	"container/list"
	"net/netip"
	"time"
)

// MaxPerSecond is the maximum rate. At this rate a token is added every microsecond, which a time.Duration still represents well.
const MaxPerSecond = 1_000_000

// Limit configures a gate. The zero value admits everybody at once.
type Limit struct {
	PerSecond int           // 0 = no limit; at most MaxPerSecond
	Burst     int           // the size of the token bucket; 0 = PerSecond. It is raised to at least PerSecond/100.
	Queue     int           // how many arrivals may wait; 0 = none
	Wait      time.Duration // how long each may wait; 0 = without a limit
}

// burst returns the effective burst. It is large enough that no tokens are lost if [Gate.Admit] is called a hundred
// times a second.
func (l Limit) burst() int {
	if l.Burst == 0 {
		return l.PerSecond
	}
	return max(l.Burst, (l.PerSecond+99)/100)
}

// Outcome is the state of an [Entry].
type Outcome uint8

const (
	Waiting Outcome = iota
	Admitted
	Refused   // the queue was full, or the wait was too long
	Cancelled // by [Gate.Cancel]
)

// Entry is an arrival that was not admitted at once. Its outcome changes once, from Waiting to another.
type Entry[T any] struct {
	Value T

	outcome   Outcome
	entered   time.Time
	network   *network[T]
	inArrival *list.Element // its element in Gate.arrivals
	inNetwork *list.Element // its element in network.entries
}

// Outcome returns the outcome. It must not be called concurrently with methods of the gate.
func (e *Entry[T]) Outcome() Outcome { return e.outcome }

// Gate limits the rate of arrivals, such as new connections, and queues the excess. The queue groups arrivals by their source network
// ([NetworkOf]) and serves the networks round-robin, so that one network cannot starve the others.
//
// The zero value has no limit. The cost of a method does not depend on the length of the queue. A Gate must not be used concurrently.
type Gate[T any] struct {
	limit  Limit
	bucket bucket

	arrivals list.List // all waiting *Entry, the oldest first
	networks map[netip.Prefix]*network[T]
	turns    list.List    // the same networks, in round-robin order
	bySize   []*list.List // bySize[n] lists the networks that have n waiting entries
	maxSize  int          // index of the last list in bySize that is not empty
}

// network is a network with waiting entries.
type network[T any] struct {
	prefix  netip.Prefix
	entries list.List     // *Entry, the oldest first
	inTurns *list.Element // its element in Gate.turns
	inSize  *list.Element // its element in Gate.bySize[entries.Len()]
}

// NetworkOf returns the /24 or /56 network of an address. That size usually belongs to one site or customer (for IPv6 see RFC 6177).
func NetworkOf(a netip.Addr) netip.Prefix {
	a = a.Unmap()
	bits := 24
	if a.Is6() {
		bits = 56
	}
	p, _ := a.Prefix(bits) // The zero Addr gives the zero Prefix.
	return p
}

// Configure applies l, also to waiting entries. They stay queued even if l.Queue is smaller than their number. Used tokens are not
// restored. Call [Gate.Admit] afterwards.
func (g *Gate[T]) Configure(l Limit, now time.Time) {
	old := g.limit
	g.limit = l
	if l.PerSecond == 0 || l.PerSecond == old.PerSecond && l.burst() == old.burst() {
		return
	}
	tokens := l.burst()
	if old.PerSecond > 0 {
		tokens = g.bucket.tokens(now)
	}
	g.bucket = newBucket(l.PerSecond, l.burst(), tokens, now)
}

// Len returns the number of waiting entries.
func (g *Gate[T]) Len() int { return g.arrivals.Len() }

// Pass reports whether an arrival is admitted at once, because there is no limit, or because nobody waits and the
// rate allows it.
func (g *Gate[T]) Pass(now time.Time) bool {
	return g.limit.PerSecond == 0 || g.Len() == 0 && g.take(now)
}

func (g *Gate[T]) take(now time.Time) bool {
	return g.limit.PerSecond == 0 || g.bucket.take(now)
}

// Enter queues a new entry, for an arrival that Pass did not admit. If the queue is full, either e is refused, or it
// displaces the latest entry of the network that has the most waiting. Enter returns the displaced entry.
func (g *Gate[T]) Enter(e *Entry[T], from netip.Addr, now time.Time) (displaced *Entry[T]) {
	prefix := NetworkOf(from)
	n := g.networks[prefix]
	if g.Len() >= g.limit.Queue {
		if n.size()+1 >= g.maxSize { // With e, its own network would be among the largest.
			e.outcome = Refused
			return nil
		}
		largest := g.bySize[g.maxSize].Front().Value.(*network[T])
		displaced = largest.entries.Back().Value.(*Entry[T])
		g.settle(displaced, Refused)
	}
	if n == nil {
		n = &network[T]{prefix: prefix}
		if g.networks == nil {
			g.networks = make(map[netip.Prefix]*network[T])
		}
		g.networks[prefix] = n
		n.inTurns = g.turns.PushBack(n)
	}
	e.entered, e.network = now, n
	e.inArrival = g.arrivals.PushBack(e)
	g.resize(n, func() { e.inNetwork = n.entries.PushBack(e) })
	return displaced
}

// Admit admits as many entries as the rate allows, and then refuses the entries that have waited too long. It appends both to settled.
func (g *Gate[T]) Admit(now time.Time, settled []*Entry[T]) []*Entry[T] {
	for g.Len() > 0 && g.take(now) {
		n := g.turns.Front().Value.(*network[T])
		g.turns.MoveToBack(n.inTurns)
		e := n.entries.Front().Value.(*Entry[T])
		g.settle(e, Admitted)
		settled = append(settled, e)
	}
	for g.limit.Wait > 0 && g.Len() > 0 {
		e := g.oldest()
		if now.Before(e.entered.Add(g.limit.Wait)) {
			break
		}
		g.settle(e, Refused)
		settled = append(settled, e)
	}
	return settled
}

// Next returns when Admit has to be called next; the zero time means at once. ok is false if nobody waits.
func (g *Gate[T]) Next() (at time.Time, ok bool) {
	if g.Len() == 0 {
		return time.Time{}, false
	}
	if g.limit.PerSecond == 0 {
		return time.Time{}, true
	}
	at = g.bucket.next()
	if g.limit.Wait > 0 {
		if due := g.oldest().entered.Add(g.limit.Wait); due.Before(at) {
			at = due
		}
	}
	return at, true
}

// Cancel removes e from the queue, if it still waits.
func (g *Gate[T]) Cancel(e *Entry[T]) {
	if e.outcome == Waiting && e.network != nil {
		g.settle(e, Cancelled)
	}
}

func (g *Gate[T]) oldest() *Entry[T] { return g.arrivals.Front().Value.(*Entry[T]) }

// settle removes a waiting entry from the queue, and sets its outcome.
func (g *Gate[T]) settle(e *Entry[T], o Outcome) {
	n := e.network
	g.arrivals.Remove(e.inArrival)
	g.resize(n, func() { n.entries.Remove(e.inNetwork) })
	if n.size() == 0 {
		g.turns.Remove(n.inTurns)
		delete(g.networks, n.prefix)
	}
	e.outcome, e.network, e.inArrival, e.inNetwork = o, nil, nil, nil
}

// resize calls change, which adds or removes one entry of n, and updates bySize.
func (g *Gate[T]) resize(n *network[T], change func()) {
	if n.inSize != nil {
		g.bySize[n.size()].Remove(n.inSize)
	}
	change()
	size := n.size()
	for len(g.bySize) <= size {
		g.bySize = append(g.bySize, list.New())
	}
	n.inSize = nil
	if size > 0 {
		n.inSize = g.bySize[size].PushBack(n)
	}
	g.maxSize = max(g.maxSize, size)
	if g.maxSize > 0 && g.bySize[g.maxSize].Len() == 0 {
		g.maxSize-- // sizes change by one, so the list below is not empty
	}
}

// size returns the number of waiting entries; n may be nil.
func (n *network[T]) size() int {
	if n == nil {
		return 0
	}
	return n.entries.Len()
}
