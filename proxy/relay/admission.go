package relay

import "github.com/mqedge/mqedge/proxy/budget"

// Budget returns the budget of memory and open files, which the relay charges for connections and unsent bytes. It is unlimited until it is
// given measurements of the process. Code that takes connections out of the relay charges it too.
func (r *Relay) Budget() *budget.Budget { return r.budget }

// Expect says which kind of clients connect to the socket. That decides whether the acceptor may use the part of the budget that is
// reserved for EMQX's hook connections. By default it may not.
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

// Admission returns the budget's decision when c was accepted, which may restrict how c is served.
func (c *Conn) Admission() budget.Admission { return c.admission }

// waiter implements [budget.Waiter].
type waiter struct{ acceptor *Acceptor }

func (w waiter) Wake() { w.acceptor.wake() }

// awaitAdmission waits until the budget has capacity for a connection. It returns net.ErrClosed after Close.
//
// In the portable implementation each acceptor may hold one accepted connection while it waits.
func (a *Acceptor) awaitAdmission() (budget.Admission, error) {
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
