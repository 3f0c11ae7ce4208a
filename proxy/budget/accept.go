package budget

import "time"

// This file decides whether a listening socket may accept another connection. If the budget is full, connections normally wait in the
// kernel's queue. There are exceptions for EMQX's hook calls (gRPC) and for health checks.

// ConnectionMemory is the maximum memory that a connection needs until it is relayed, including both of its sockets. 34 KiB of that are
// free again after the TLS handshake.
const ConnectionMemory = 48 << 10

// Clients says who connects to a listening socket. That decides how much its connections may use of the reserve, the memory and files that
// are kept free for EMQX's hook calls; see [Budget.ReserveForHooks].
type Clients uint8

const (
	// NoHooks are ordinary clients. They never get the reserve.
	NoHooks Clients = iota
	// Calls are gRPC connections that are not known to be for hooks. They get a quarter of the reserve.
	Calls
	// SomeHooks may be gRPC or any other protocol. If nothing else is free, they get 3/4 of the reserve until their protocol is known.
	SomeHooks
	// OnlyHooks are gRPC connections to a listener that serves hooks. They get the whole reserve.
	OnlyHooks
	// SomeChecks are like NoHooks, but may be health checks of a load balancer. In a shortage they get [OnlyToAnswer].
	SomeChecks
)

const (
	// A shortage begins when the budget has been full for minShortage. To reach the health checks in the kernel's queue, mqedge then accepts
	// and refuses the clients ahead of them. The delay keeps a burst of handshakes, or uncollected garbage, from causing such refusals.
	minShortage = 500 * time.Millisecond
	// These limit the connections with [OnlyToAnswer]; see answeringLimit. Package edge/limits keeps enough spare files for them.
	answeringDivisor           = 64
	minAnswering, maxAnswering = 8, 64
)

// cost returns what a new connection is charged. It needs a second file for its endpoint, except with gRPC, whose clients share the
// connections to the endpoints.
func (c Clients) cost() Amount {
	if c == Calls || c == OnlyHooks {
		return Amount{ConnectionMemory, 1}
	}
	return Amount{ConnectionMemory, 2}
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
		b.waitingFor[w] = c
		b.requestMeasurement()
	}
	return a
}

// Forget removes a waiter that has ended.
func (b *Budget) Forget(w Waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.waitingFor, w)
}

// Accepted charges the estimated cost of a new connection. The next measurement of the process's real usage replaces the estimate.
func (b *Budget) Accepted(c Clients) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.accepted = b.accepted.plus(c.cost())
	b.requestIfStale()
}

// Answering is called instead of Accepted for a connection with [OnlyToAnswer].
func (b *Budget) Answering() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.answering++
}

// Answered is called when a connection with [OnlyToAnswer] is closed.
func (b *Budget) Answered() {
	b.mu.Lock()
	b.answering--
	woken := b.takeWaiters()
	b.mu.Unlock()
	for _, w := range woken {
		w.Wake()
	}
}

// noteShortage updates fullSince and inShortage after each measurement. It ignores the connections with OnlyToAnswer, which would otherwise
// prolong the shortage.
func (b *Budget) noteShortage(now time.Time) {
	cost := NoHooks.cost()
	fits := b.freeForClients().plus(Amount{b.answering * cost.Memory, b.answering * cost.Files}).covers(cost)
	switch {
	case fits:
		b.fullSince = time.Time{}
	case b.fullSince.IsZero():
		b.fullSince = now
	}
	b.inShortage = !fits && now.Sub(b.fullSince) >= minShortage
}

// answeringLimit returns how many connections may have OnlyToAnswer.
func (b *Budget) answeringLimit() int64 {
	limit := b.measured.Limit
	return min(max(min(limit.Files, limit.Memory/ConnectionMemory)/answeringDivisor, minAnswering), maxAnswering)
}

// AddStarting changes the number of connections that are being set up. Update subtracts their full cost from the measured free amount,
// because they may still need it.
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

// Full reports whether a new client would not fit even if no connection were being set up. Unlike Exhausted, it ignores a mere burst of
// handshakes.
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
	free, cost := b.free(Connection), c.cost()
	switch {
	case b.freeForClients().covers(cost),
		c == Calls && free.plus(b.reserve().quarters(1)).covers(cost),
		c == OnlyHooks && b.free(Hook).covers(cost):
		return Admitted
	case c == SomeHooks && b.full() && free.plus(b.reserve().quarters(3)).covers(cost):
		return OnlyIfHook
	case c == SomeChecks && b.inShortage && b.answering < b.answeringLimit():
		return OnlyToAnswer
	}
	return Wait
}

// takeWaiters removes and returns the waiters that may accept.
func (b *Budget) takeWaiters() (woken []Waiter) {
	for w, c := range b.waitingFor {
		if b.admission(c) != Wait {
			woken = append(woken, w)
			delete(b.waitingFor, w)
		}
	}
	return woken
}
