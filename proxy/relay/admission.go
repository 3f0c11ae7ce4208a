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

// OnlyIfHook reports whether c was accepted from the reserve before its protocol was known; see [budget.OnlyIfHook].
func (c *Conn) OnlyIfHook() bool { return c.onlyIfHook }

// waiter implements [budget.Waiter].
type waiter struct{ acceptor *Acceptor }

func (w waiter) Wake() { w.acceptor.wake() }

// admitted waits until the budget has room for a connection. It returns net.ErrClosed after Close.
//
// In the portable implementation each acceptor may hold one accepted connection while it waits.
func (a *Acceptor) admitted() (onlyIfHook bool, err error) {
	b := a.relay.budget
	for {
		if admission := b.Admit(budget.Clients(a.clients.Load()), waiter{a}); admission != budget.Wait {
			return admission == budget.OnlyIfHook, nil
		}
		if err := a.park(); err != nil {
			b.Forget(waiter{a})
			return false, err
		}
	}
}

// chargeAccepted charges the budget for a connection that was admitted.
func (a *Acceptor) chargeAccepted() { a.relay.budget.Accepted(budget.Clients(a.clients.Load())) }
