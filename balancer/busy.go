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
