package budget

import "time"

// ConnectionMemory is the maximum memory of a connection until it is relayed, with both of its sockets. 34 KiB of that are free again after the
// TLS handshake.
const ConnectionMemory = 48 << 10

// Clients says who connects to a listening socket.
type Clients uint8

const (
	// NoHooks never get the reserve.
	NoHooks Clients = iota
	// Calls are gRPC connections that are not known to be for hooks. They get a quarter of the reserve.
	Calls
	// SomeHooks may or may not speak gRPC. If nothing else is free, they get three quarters of the reserve until their protocol is known.
	SomeHooks
	// OnlyHooks get the whole reserve.
	OnlyHooks
	// SomeChecks are like NoHooks, but may be health checks of a load balancer. In a shortage they get [OnlyToAnswer].
	SomeChecks
)

const (
	// answerAfter is how long no connection must have fitted before health checks are answered, at the expense of the clients that wait in the
	// same queue. A burst of handshakes or garbage takes less.
	answerAfter = 500 * time.Millisecond
	// The bounds of how many connections may have [OnlyToAnswer]. They are within the files that edge/limits leaves out of its measurements.
	answeringDivisor           = 64
	minAnswering, maxAnswering = 8, 64
)

// cost returns what a new connection is charged. gRPC connections have none of their own to an endpoint.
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
	// OnlyIfHook means that it may be accepted, but must be refused if it turns out not to be for hooks while the budget is [Budget.Full].
	OnlyIfHook
	// OnlyToAnswer means that it may be accepted to be told of the shortage. [Budget.Answered] must be called when it is closed.
	OnlyToAnswer
)

// Waiter waits until it may accept a connection. It must be comparable.
type Waiter interface {
	// Wake must not block.
	Wake()
}

// Admit returns whether w may accept a connection. After Wait, w is woken once when it may, unless [Budget.Forget] is called.
func (b *Budget) Admit(c Clients, w Waiter) Admission {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.admission(c)
	if a == Wait {
		b.waitingFor[w] = c
		b.want()
	}
	return a
}

// Forget removes a waiter that has ended.
func (b *Budget) Forget(w Waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.waitingFor, w)
}

// Accepted charges a new connection. The charge ends with the first measurement that begins later, which includes the connection.
func (b *Budget) Accepted(c Clients) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.accepted = b.accepted.plus(c.cost())
	b.wantIfStale()
}

// Answering is called instead of Accepted for a connection with [OnlyToAnswer].
func (b *Budget) Answering() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.answering++
}

// Answered undoes Answering.
func (b *Budget) Answered() {
	b.mu.Lock()
	b.answering--
	woken := b.takeWaiters()
	b.mu.Unlock()
	for _, w := range woken {
		w.Wake()
	}
}

// noteShortage is called after each measurement. Connections that are only answered must not prolong the shortage.
func (b *Budget) noteShortage(now time.Time) {
	cost := NoHooks.cost()
	fits := b.freeForClients().plus(Amount{b.answering * cost.Memory, b.answering * cost.Files}).covers(cost)
	switch {
	case fits:
		b.fullSince = time.Time{}
	case b.fullSince.IsZero():
		b.fullSince = now
	}
	b.short = !fits && now.Sub(b.fullSince) >= answerAfter
}

// answeringLimit returns how many connections may have OnlyToAnswer.
func (b *Budget) answeringLimit() int64 {
	limit := b.measured.Limit
	return min(max(min(limit.Files, limit.Memory/ConnectionMemory)/answeringDivisor, minAnswering), maxAnswering)
}

// AddStarting changes the number of connections that are being set up. Measurements add their full cost, because they may still need it.
func (b *Budget) AddStarting(n int) { b.starting.Add(int64(n)) }

// Starting returns how many connections are being set up; most of them are in a handshake.
func (b *Budget) Starting() int { return int(b.starting.Load()) }

// Exhausted reports whether the connection of another client would have to wait now.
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

// Full reports whether clients would not fit even if no connection were being set up. That tells a shortage from a burst of handshakes.
func (b *Budget) Full() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.full()
}

func (b *Budget) full() bool {
	cost, starting := NoHooks.cost(), b.starting.Load()
	return !b.freeForClients().plus(Amount{starting * cost.Memory, starting * cost.Files}).covers(cost)
}

func (b *Budget) admission(c Clients) Admission {
	free, cost := b.free(Connection), c.cost()
	switch {
	case b.freeForClients().covers(cost), c == Calls && free.plus(b.reserve().quarters(1)).covers(cost), c == OnlyHooks && b.free(Hook).covers(cost):
		return Admitted
	case c == SomeHooks && b.full() && free.plus(b.reserve().quarters(3)).covers(cost):
		return OnlyIfHook
	case c == SomeChecks && b.short && b.answering < b.answeringLimit():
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
