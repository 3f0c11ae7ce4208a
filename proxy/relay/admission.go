package relay

import "github.com/mqedge/mqedge/proxy/budget"

// Budget returns the budget that the relay charges for connections and backlogs. It is unlimited until it gets measurements. Those who take
// connections from the relay charge it as well.
func (r *Relay) Budget() *budget.Budget { return r.budget }

// Expect says who connects to the socket, which decides whether the acceptor may use the reserve for hooks. At first it may not.
func (a *Acceptor) Expect(c budget.Clients) {
	if budget.Clients(a.clients.Swap(uint32(c))) == c {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running {
		a.wake()
	}
}

// Admission returns on which terms the budget has let c be accepted.
func (c *Conn) Admission() budget.Admission { return c.admission }

// waiter implements [budget.Waiter].
type waiter struct{ acceptor *Acceptor }

func (w waiter) Wake() { w.acceptor.wake() }

// admitted waits until the budget has room for a connection. It returns net.ErrClosed after Close.
//
// In the portable implementation each acceptor may hold one accepted connection while it waits.
func (a *Acceptor) admitted() (budget.Admission, error) {
	b := a.relay.budget
	for {
		if admission := b.Admit(budget.Clients(a.clients.Load()), waiter{a}); admission != budget.Wait {
			return admission, nil
		}
		if err := a.park(); err != nil {
			b.Forget(waiter{a})
			return budget.Wait, err
		}
	}
}

// chargeAccepted charges the budget for a connection that was admitted.
func (a *Acceptor) chargeAccepted(admission budget.Admission) {
	if admission == budget.OnlyToAnswer {
		a.relay.budget.Answering()
		return
	}
	a.relay.budget.Accepted(budget.Clients(a.clients.Load()))
}
