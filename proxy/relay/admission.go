package relay

import "github.com/mqedge/mqedge/proxy/budget"

// Budget returns the process's budget of memory and open files. The relay charges connections and unsent bytes to it, and so does code that
// serves connections outside the relay. The budget is unlimited until the first call of [budget.Budget.Update].
func (r *Relay) Budget() *budget.Budget { return r.budget }

// Expect sets which kind of clients the acceptor serves, such as devices or EMQX's hook connections. The kind decides whether the acceptor
// may use the part of the budget that is reserved for hooks. By default it may not.
func (a *Acceptor) Expect(kind budget.Clients) {
	if budget.Clients(a.clientKind.Swap(uint32(kind))) == kind {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running {
		a.wake()
	}
}

// Admission returns the terms on which the budget admitted c, for example only to be sent a refusal.
func (c *Conn) Admission() budget.Admission { return c.admission }

// waiter implements [budget.Waiter].
type waiter struct{ acceptor *Acceptor }

func (w waiter) Wake() { w.acceptor.wake() }

// awaitAdmission waits until the budget has capacity for a connection. It returns net.ErrClosed after Close.
func (a *Acceptor) awaitAdmission() (budget.Admission, error) {
	b := a.relay.budget
	for {
		if admission := b.Admit(budget.Clients(a.clientKind.Load()), waiter{a}); admission != budget.Wait {
			return admission, nil
		}
		if err := a.waitForWake(); err != nil {
			b.Forget(waiter{a})
			return budget.Wait, err
		}
	}
}

// chargeAccepted charges the budget for a connection that was admitted.
func (a *Acceptor) chargeAccepted(admission budget.Admission) {
	if admission == budget.OnlyToAnswer { // admitted only to be sent a refusal
		a.relay.budget.Answering() // counts it
		return
	}
	a.relay.budget.Accepted(budget.Clients(a.clientKind.Load()))
}
