package budget

import "time"

// This file decides whether a listening socket may accept another connection. The budget is exhausted if the connection does not fit into
// the free memory and files, which [Budget.Update] measures regularly. Connections then wait in the kernel's queue, with two exceptions:
//
//   - EMQX's hook calls (gRPC) may use a reserve; see [Budget.ReserveForHooks].
//   - If the exhaustion lasts (a shortage), a listener with health checks accepts clients just to refuse them. Otherwise the checks would
//     be stuck in that queue.

// ConnectionMemory is the maximum memory that a connection needs until it is relayed, including both of its sockets. 34 KiB of that are
// free again after the TLS handshake.
const ConnectionMemory = 48 << 10

// filesPerClient counts the client's socket and the socket to its endpoint.
const filesPerClient = 2

// Clients says what kind of clients a listener has.
type Clients uint8

const (
	// NoHooks is a listener for ordinary clients. It gets none of the reserve.
	NoHooks Clients = iota
	// Calls is a listener for gRPC that is not known to serve hooks. It gets a quarter of the reserve.
	Calls
	// SomeHooks is a listener for gRPC and other protocols. If nothing else is free, it gets 3/4 of the reserve, with [OnlyIfHook].
	SomeHooks
	// OnlyHooks is a gRPC listener that serves hooks. It gets the whole reserve.
	OnlyHooks
	// SomeChecks is like NoHooks, but also serves health checks. In a shortage it gets [OnlyToAnswer].
	SomeChecks
)

// minShortage is how long the budget must be exhausted before a shortage begins. It outlasts a burst of handshakes, or uncollected garbage.
const minShortage = 500 * time.Millisecond

// cost returns what a new connection is charged. gRPC clients need only one file, because they share the connections to endpoints.
func (c Clients) cost() Amount {
	if c == Calls || c == OnlyHooks {
		return Amount{ConnectionMemory, 1}
	}
	return Amount{ConnectionMemory, filesPerClient}
}

// Admission is whether a connection may be accepted.
type Admission uint8

const (
	// Wait means that the connection stays in the kernel's queue.
	Wait Admission = iota
	// Admitted means that it may be accepted.
	Admitted
	// OnlyIfHook means that it may be accepted, but must be refused if it does not speak gRPC and the budget is still [Budget.Full].
	OnlyIfHook
	// OnlyToAnswer means that it may be accepted only to get a 503 or a refusal. Call [Budget.Answered] when it is closed.
	OnlyToAnswer
)

// Waiter is the acceptor of a listening socket, which waits for capacity. It must be comparable.
type Waiter interface {
	// Wake must not block.
	Wake()
}

// Admit returns whether w may accept a connection. If the result is Wait, w.Wake is called once when there is capacity, unless
// [Budget.Forget] is called first.
func (b *Budget) Admit(c Clients, w Waiter) Admission {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.admission(c)
	if a == Wait {
		b.waiters[w] = c
		b.requestMeasurement()
	}
	return a
}

// Forget removes a waiter that has ended.
func (b *Budget) Forget(w Waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.waiters, w)
}

// Accepted charges the estimated cost of a new connection. The next measurement replaces it.
func (b *Budget) Accepted(c Clients) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.provisional = b.provisional.plus(c.cost())
	b.requestMeasurementIfStale()
}

// Answering counts a connection that was accepted only to be refused ([OnlyToAnswer]). Call it instead of Accepted.
func (b *Budget) Answering() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.acceptedToRefuse++
}

// Answered undoes Answering when that connection is closed.
func (b *Budget) Answered() {
	b.mu.Lock()
	b.acceptedToRefuse--
	woken := b.takeWaiters()
	b.mu.Unlock()
	for _, w := range woken {
		w.Wake()
	}
}

// noteShortage updates exhaustedSince and inShortage after each measurement. It ignores the connections with OnlyToAnswer, which would
// prolong the shortage.
func (b *Budget) noteShortage(now time.Time) {
	cost := NoHooks.cost()
	fits := b.freeForClients().plus(Amount{b.acceptedToRefuse * cost.Memory, b.acceptedToRefuse * cost.Files}).covers(cost)
	switch {
	case fits:
		b.exhaustedSince = time.Time{}
	case b.exhaustedSince.IsZero():
		b.exhaustedSince = now
	}
	b.inShortage = !fits && now.Sub(b.exhaustedSince) >= minShortage
}

const minRefusalSlots, maxRefusalSlots = 8, 64

// refusalSlots limits the connections with OnlyToAnswer. Package edge/limits keeps enough spare files for them.
func (b *Budget) refusalSlots() int64 {
	limit := b.measured.Limit
	const connectionsPerSlot = 64
	capacity := min(limit.Files, limit.Memory/ConnectionMemory)
	return min(max(capacity/connectionsPerSlot, minRefusalSlots), maxRefusalSlots)
}

// AddStarting changes the number of connections that are being set up. [Budget.Update] counts their full cost as used, because they may
// still need it.
func (b *Budget) AddStarting(n int) { b.starting.Add(int64(n)) }

// Starting returns how many connections are being set up; most of them are in a handshake.
func (b *Budget) Starting() int { return int(b.starting.Load()) }

// Exhausted reports whether a new connection of an ordinary client would have to wait now.
func (b *Budget) Exhausted() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.freeForClients().covers(NoHooks.cost())
}

// Ample reports whether at least a quarter of each limit is free for clients.
func (b *Budget) Ample() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.freeForClients().covers(b.measured.Limit.quarters(1))
}

// Full is like Exhausted, but does not count the connections that are being set up.
func (b *Budget) Full() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.full()
}

func (b *Budget) full() bool {
	cost, starting := NoHooks.cost(), b.starting.Load()
	return !b.freeForClients().plus(Amount{starting * cost.Memory, starting * cost.Files}).covers(cost)
}

// admission applies the rules that the values of [Clients] describe. b.mu is held.
func (b *Budget) admission(c Clients) Admission {
	free, cost := b.free(Connection), c.cost() // Includes the memory that freeForClients keeps back for reloads.
	switch {
	case b.freeForClients().covers(cost),
		c == Calls && free.plus(b.reserve().quarters(1)).covers(cost),
		c == OnlyHooks && b.free(Hook).covers(cost):
		return Admitted
	case c == SomeHooks && b.full() && free.plus(b.reserve().quarters(3)).covers(cost):
		return OnlyIfHook
	case c == SomeChecks && b.inShortage && b.acceptedToRefuse < b.refusalSlots():
		return OnlyToAnswer
	}
	return Wait
}

// takeWaiters removes and returns the waiters that may accept.
func (b *Budget) takeWaiters() (woken []Waiter) {
	for w, c := range b.waiters {
		if b.admission(c) != Wait {
			woken = append(woken, w)
			delete(b.waiters, w)
		}
	}
	return woken
}
