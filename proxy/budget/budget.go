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

// ErrUsedUp is the error of work that was refused for the budget.
var ErrUsedUp = errors.New("the budget for memory and open files is used up; raise the limits of the process, or spread the load over more edges")

// Measurement is the state of the process at one moment.
type Measurement struct {
	Limit Amount
	// Free is how much more may be used. It is negative if too much is in use.
	Free Amount
	// Sockets is the memory of the kernel's socket buffers, if it counts against the limit.
	Sockets int64
	// Shared says that another process, with a budget of its own, has the same memory.
	Shared bool
}

// Budget is what a process may still use. Its methods may be called concurrently.
type Budget struct {
	wanted   chan struct{}
	starting atomic.Int64
	setAside atomic.Int64
	refused  [Uses]atomic.Uint64

	mu         sync.Mutex
	measured   Measurement // Free is less the connections that were starting when it began
	held       [Uses]Amount
	total      Amount    // of held
	totalThen  Amount    // when the measurement began
	accepted   Amount    // since the measurement began
	passed     int64     // bytes written to sockets since the measurement
	fullSince  time.Time // when a measurement first found that no connection fits; zero if one does
	short      bool      // that has lasted for answerAfter
	answering  int64     // connections with OnlyToAnswer
	expected   int64     // connections that the previous process has not handed over yet
	hookUsers  int
	waitingFor map[Waiter]Clients
	queue      []*queued
	caches     map[Cache]int // with the number of their charges

	configuration, file int64 // see KeepForChanges
}

// New returns a budget that is unlimited until [Budget.Update].
func New() *Budget {
	all := Amount{Unlimited, Unlimited}
	return &Budget{
		wanted: make(chan struct{}, 1), measured: Measurement{Limit: all, Free: all},
		waitingFor: make(map[Waiter]Clients), caches: make(map[Cache]int),
	}
}

// Update replaces the last measurement, serves the requests that wait, and then wakes the waiters that may accept. It calls measure without
// a lock, and counts in full what is charged meanwhile. It returns what is left for the connections of clients. Calls must not overlap.
func (b *Budget) Update(measure func() Measurement) (left Amount) {
	b.mu.Lock()
	total, accepted, passed, starting := b.total, b.accepted, b.passed, b.starting.Load()
	b.mu.Unlock()
	m := measure()

	b.mu.Lock()
	m.Free = m.Free.minus(Amount{starting * ConnectionMemory, starting}) // each may still open its file to an endpoint
	b.measured, b.totalThen = m, total
	b.accepted = b.accepted.minus(accepted) // the measurement may have missed those that were accepted meanwhile
	b.passed -= passed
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

// Wanted receives a value when the last measurement may be out of date: something did not fit, or much was charged since.
func (b *Budget) Wanted() <-chan struct{} { return b.wanted }

// ReserveForHooks makes clients leave a reserve until release is called. There is one reserve for all callers.
func (b *Budget) ReserveForHooks() (release func()) {
	add := func(n int) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.hookUsers += n
		b.want()
	}
	add(1)
	return func() { add(-1) }
}

// Take charges cost if it fits, and reports whether it does. The caller calls [Budget.Release] with the same cost later.
func (b *Budget) Take(u Use, cost Amount) bool { return b.take(u, cost, 4) }

// TakeSpare is like Take, but leaves u a part of its share. It is for peers that hold much already, so that others still get something.
func (b *Budget) TakeSpare(u Use, cost Amount) bool { return b.take(u, cost, 3) }

func (b *Budget) take(u Use, cost Amount, quarters int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.fits(u, cost, quarters) {
		b.want()
		return false
	}
	b.add(u, cost)
	return true
}

// Force charges what is in use already, whether it fits or not. The caller calls [Budget.Release] with the same cost later.
func (b *Budget) Force(u Use, cost Amount) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(u, cost)
}

// Release ends a charge.
func (b *Budget) Release(u Use, cost Amount) { b.Force(u, Amount{}.minus(cost)) }

// SetAside keeps n more bytes of the free memory from all uses, or returns them if n is negative. It is for the part of a charge that will be
// needed later, which no measurement can find.
func (b *Budget) SetAside(n int64) { b.setAside.Add(n) }

// Scarce reports whether u has used up its share of memory.
func (b *Budget) Scarce(u Use) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.scarce(u)
}

// CountRefusal counts work that was refused or slowed down for the budget, for operators.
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

// charged returns what was charged since the measurement. Releases of older charges do not count, because their memory is garbage at first.
func (b *Budget) charged() Amount { return b.accepted.plus(b.total.growthSince(b.totalThen)) }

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
	return b.measured.Free.minus(u.leaves(b.measured.Limit, b.reserve())).minus(Amount{Memory: b.setAside.Load()})
}

// fits reports whether u stays within so many quarters of its share.
func (b *Budget) fits(u Use, cost Amount, quarters int64) bool {
	held := b.held[u].plus(cost)
	if u == Hook && cost.Files == 0 && held.Memory <= b.measured.Limit.Memory/overdraftDivisor/2 {
		return true // even if memory that nobody could refuse has taken the reserve
	}
	share := u.share(b.free(u).minus(cost)).quarters(quarters)
	if b.measured.Shared {
		share.Memory /= 2
	}
	if u == Backlog { // the kernel's part of the backlogs, as measured and at worst since then; it leaves no garbage
		held.Memory += (b.measured.Sockets + b.passed) / 4
	}
	return (cost.Memory == 0 || held.Memory <= share.Memory) && (cost.Files == 0 || held.Files <= share.Files)
}

func (b *Budget) scarce(u Use) bool { return !b.fits(u, Amount{Memory: 1}, 4) }

func (b *Budget) add(u Use, cost Amount) {
	b.held[u], b.total = b.held[u].plus(cost), b.total.plus(cost)
	if cost.Memory > 0 || cost.Files > 0 {
		b.wantIfStale()
	}
}

// wantIfStale asks for a measurement once a quarter of what was free may be gone.
func (b *Budget) wantIfStale() {
	used, free := b.charged(), b.measured.Free
	if used.Memory+b.passed > max(free.Memory, b.measured.Limit.Memory/overdraftDivisor)/4 || used.Files > max(free.Files, 0)/4 {
		b.want()
	}
}

func (b *Budget) want() {
	beat.Wake(b.wanted)
}
