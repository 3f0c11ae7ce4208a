package balancer

import (
	"errors"
	"time"
)

// isBusy reports whether a failure only shows that the endpoint limits its new connections, as EMQX does with max_conn_rate. Taking it out of
// use would waste its capacity just when most clients need it.
func (e *endpointState) isBusy(err error) bool {
	if !errors.Is(err, ErrUnanswered) {
		return false
	}
	at := time.Duration(e.loggedInAt.Load())
	return at != 0 && e.pool.now()-at <= e.pool.current.Load().FailTimeout
}

// noteLogin records that the endpoint has accepted a client. If logins are slow, it closes connections before it accepts the first one, and
// is ejected for that. The login shows that it was only busy, although it began before the ejection.
func (e *endpointState) noteLogin() {
	e.loggedInAt.Store(timestamp(e.pool.now()))
	if !e.ejected() {
		return
	}
	e.mu.Lock()
	ejection, wasBusy := e.ejections.Load(), e.unanswered
	e.mu.Unlock()
	if wasBusy {
		e.restore(ejection, serves, "a connection succeeded")
	}
}
