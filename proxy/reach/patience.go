package reach

import "time"

// keepsWaiting is called every few seconds while the current endpoint owes a response. It reports whether the wait goes on.
//
// Beyond [Login].Timeout it does if no other endpoint would be faster. Starting again would then lose the progress of this login, and add to
// the load of whatever all endpoints are waiting for.
func (l *Login) keepsWaiting() bool {
	a := &l.current
	waited := time.Since(a.askedAt)
	if waited < l.Timeout {
		return true
	}
	if waited >= l.MaxTimeout {
		l.overtime = 0 // The whole wait counts now, or the client would wait as long again at another slow endpoint.
		return false
	}
	l.overtime = waited - l.Timeout
	return l.isTooLateForAnother() || !l.Search.HasPromptAlternative(&a.lease)
}

// untilNextLook returns how long to wait for a response before [Login.keepsWaiting] decides again.
func (l *Login) untilNextLook() time.Duration {
	waited := time.Since(l.current.askedAt)
	if waited < l.Timeout {
		return min(probeAfter, l.Timeout-waited)
	}
	return min(probeAfter, l.MaxTimeout-waited)
}

// isTooLateForAnother reports whether the time for further attempts is up. Waiting for lack of an alternative does not use it up.
func (l *Login) isTooLateForAnother() bool {
	return time.Since(l.began)-l.overtime > l.Timeout+moreTries
}
