package budget

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// Unlimited is the amount of a resource that has no limit. Sums of a few of them do not overflow.
const Unlimited = 1 << 56

// Each [Use] may hold only a share of what is free. These arguments of fits say how many quarters of it may be filled.
const wholeShare, threeQuartersOfShare = 4, 3

// ErrUsedUp is the error of work that did not fit into the budget.
var ErrUsedUp = errors.New("the budget for memory and open files is used up; raise the limits of the process, or spread the load over more edges")

// Measurement is the state of the process at one moment.
type Measurement struct {
	Limit Amount
	// Free is how much more may be used. It is negative if too much is in use.
	Free Amount
	// Sockets is the memory of the kernel's socket buffers, if it counts against the limit.
	Sockets int64
	// Shared means that another process with its own budget is under the same memory limit, as during an upgrade.
	Shared bool
}

// Budget keeps a process from running out of memory or open files. Callers charge their expected cost before they allocate. What is left
// is what the latest [Measurement] found free, minus the charges since. Its methods may be called concurrently.
type Budget struct {
	measurementWanted chan struct{}
	starting          atomic.Int64        // connections that are being set up
	setAside          atomic.Int64        // bytes; see SetAside
	refused           [Uses]atomic.Uint64 // indexed by Use

	mu                 sync.Mutex
	measured           Measurement        // the latest; Free excludes the cost of starting connections
	held               [Uses]Amount       // the current charges
	total              Amount             // the sum of held
	totalAtMeasurement Amount             // total when the measurement began
	provisional        Amount             // charges, such as for new connections, that the next measurement replaces
	written            int64              // bytes written to sockets since the measurement
	exhaustedSince     time.Time          // when a measurement first found that no connection fits; zero if one does
	inShortage         bool               // no connection has fitted for minShortage
	acceptedToRefuse   int64              // open connections that only get a refusal
	expected           int64              // connections that the previous process has not handed over yet
	hookUsers          int                // callers of ReserveForHooks
	waiters            map[Waiter]Clients // listeners waiting to accept, with their kind
	queue              []*queued          // requests waiting in Await
	caches             map[Cache]int      // how many items each Cache has registered

	configurationMemory, largestFileMemory int64 // bytes that a reload needs for parsing
}

// New returns a budget that is unlimited until [Budget.Update].
func New() *Budget {
	all := Amount{Unlimited, Unlimited}
	return &Budget{
		measurementWanted: make(chan struct{}, 1), measured: Measurement{Limit: all, Free: all},
		waiters: make(map[Waiter]Clients), caches: make(map[Cache]int),
	}
}

// Update takes a new measurement, grants the queued requests that now fit, and wakes the listeners that may accept again. It calls measure
// without a lock, so charges that are made meanwhile still count afterwards. It returns what is left for the connections of clients. Calls
// must not overlap.
func (b *Budget) Update(measure func() Measurement) (left Amount) {
	b.mu.Lock()
	total, provisional, written, starting := b.total, b.provisional, b.written, b.starting.Load()
	b.mu.Unlock()
	m := measure()

	b.mu.Lock()
	m.Free = m.Free.minus(Amount{starting * ConnectionMemory, starting}) // each may still dial an endpoint
	b.measured, b.totalAtMeasurement = m, total
	b.provisional = b.provisional.minus(provisional) // keep only the charges made during measure
	b.written -= written
	b.grantQueued()
	b.noteShortage(time.Now())
	left = b.freeForClients()
	woken := b.takeWaiters()
	b.mu.Unlock()
	for _, w := range woken {
		w.Wake()
	}
	return left
}

// Wanted signals that a new measurement is wanted: something did not fit, or much was charged since the last one.
func (b *Budget) Wanted() <-chan struct{} { return b.measurementWanted }

// ReserveForHooks keeps some memory and files free for EMQX's hook calls, until release is called. All callers share one reserve.
func (b *Budget) ReserveForHooks() (release func()) {
	add := func(n int) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.hookUsers += n
		b.requestMeasurement()
	}
	add(1)
	return func() { add(-1) }
}

// Take charges cost if it fits, and reports whether it does. The caller calls [Budget.Release] with the same cost later.
func (b *Budget) Take(u Use, cost Amount) bool { return b.take(u, cost, wholeShare) }

// TakeSpare is a stricter Take, which stops at three quarters of u's share. It keeps busy connections and live moves from using it all.
func (b *Budget) TakeSpare(u Use, cost Amount) bool { return b.take(u, cost, threeQuartersOfShare) }

func (b *Budget) take(u Use, cost Amount, quarters int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.fits(u, cost, quarters) {
		b.requestMeasurement()
		return false
	}
	b.add(u, cost)
	return true
}

// Force charges cost even if it does not fit, for resources that are already in use. The caller calls [Budget.Release] with it later.
func (b *Budget) Force(u Use, cost Amount) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(u, cost)
}

// Release undoes Take, TakeSpare, Force or Await.
func (b *Budget) Release(u Use, cost Amount) { b.Force(u, Amount{}.minus(cost)) }

// SetAside withholds n more bytes of the free memory from all uses, or returns them if n is negative. It is for charged buffers that are
// still empty, because a measurement would count them as free.
func (b *Budget) SetAside(n int64) { b.setAside.Add(n) }

// Scarce reports whether u has used up its share of memory.
func (b *Budget) Scarce(u Use) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.scarce(u)
}

// CountRefusal counts work that was refused or slowed down because it did not fit, for [Budget.Stats].
func (b *Budget) CountRefusal(u Use) { b.refused[u].Add(1) }

// Stats are the state of one use.
type Stats struct {
	Held    Amount
	Refused uint64 // since the start
}

// Stats returns the state of each use.
func (b *Budget) Stats() (all [Uses]Stats) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for u := range all {
		all[u] = Stats{Held: b.held[u], Refused: b.refused[u].Load()}
	}
	return all
}

// charged returns what was charged since the measurement. Releases of older charges do not reduce it, because their memory stays in use
// until the next garbage collection.
func (b *Budget) charged() Amount {
	return b.provisional.plus(b.total.growthSince(b.totalAtMeasurement))
}

func (b *Budget) reserve() Amount {
	if b.hookUsers == 0 {
		return Amount{}
	}
	return reserveOf(b.measured.Limit)
}

// free returns what is left for u.
func (b *Budget) free(u Use) Amount { return b.measuredFree(u).minus(b.charged()) }

// measuredFree is like free, but without the charges since the measurement.
func (b *Budget) measuredFree(u Use) Amount {
	return b.measured.Free.minus(u.mustLeaveFree(b.measured.Limit, b.reserve())).minus(Amount{Memory: b.setAside.Load()})
}

// fits reports whether u, with cost added, stays within the given number of quarters of its share; see [Use.share].
func (b *Budget) fits(u Use, cost Amount, quarters int64) bool {
	held := b.held[u].plus(cost)
	if u == Hook && cost.Files == 0 && held.Memory <= minHookMemory(b.measured.Limit) { // Hooks have a guaranteed minimum.
		return true
	}
	share := u.share(b.free(u).minus(cost)).quarters(quarters)
	if b.measured.Shared {
		share.Memory /= 2 // Half for each process.
	}
	if u == Backlog {
		// Unsent bytes also fill the kernel's socket buffers. Assume that all bytes written since the measurement are still there.
		// Backlog's share is divided by garbageFactor. These bytes leave no garbage, so dividing them too cancels that.
		held.Memory += (b.measured.Sockets + b.written) / garbageFactor
	}
	return (cost.Memory == 0 || held.Memory <= share.Memory) && (cost.Files == 0 || held.Files <= share.Files)
}

func (b *Budget) scarce(u Use) bool { return !b.fits(u, Amount{Memory: 1}, wholeShare) }

func (b *Budget) add(u Use, cost Amount) {
	b.held[u], b.total = b.held[u].plus(cost), b.total.plus(cost)
	if cost.Memory > 0 || cost.Files > 0 {
		b.requestMeasurementIfStale()
	}
}

// requestMeasurementIfStale acts once a quarter of the free amount may be gone. overdraftOf gives a floor for when little memory is free.
func (b *Budget) requestMeasurementIfStale() {
	used, free := b.charged(), b.measured.Free
	if used.Memory+b.written > max(free.Memory, overdraftOf(b.measured.Limit).Memory)/4 || used.Files > max(free.Files, 0)/4 {
		b.requestMeasurement()
	}
}

func (b *Budget) requestMeasurement() {
	beat.Wake(b.measurementWanted)
}
