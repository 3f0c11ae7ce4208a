package reach

import "time"

// keepsWaiting is called every few seconds while the current endpoint has not responded to CONNECT. It reports whether to go on waiting.
//
// After [Login].Timeout, the wait is extended up to MaxTimeout as long as no other endpoint would be faster. Starting again elsewhere would
// only lose the progress of this login, and add to the load on whatever slows all endpoints, such as an authentication database.
func (l *Login) keepsWaiting() bool {
	a := &l.current
	waited := time.Since(a.waitingSince)
	if waited < l.Timeout {
		return true
	}
	if waited >= l.MaxTimeout {
		l.extension = 0 // Count the whole wait in isTooLateForAnother, or the client would wait as long again at another slow endpoint.
		return false
	}
	l.extension = waited - l.Timeout
	return l.isTooLateForAnother() || !l.Search.HasPromptAlternative(&a.lease)
}

// nextReadTimeout returns how long to wait for a response before [Login.keepsWaiting] decides again.
func (l *Login) nextReadTimeout() time.Duration {
	waited := time.Since(l.current.waitingSince)
	if waited < l.Timeout {
		return min(probeAfter, l.Timeout-waited)
	}
	return min(probeAfter, l.MaxTimeout-waited)
}

// isTooLateForAnother reports whether it is too late to try another endpoint. The extension of a wait beyond Timeout does not count.
func (l *Login) isTooLateForAnother() bool {
	return time.Since(l.searchBegan)-l.extension > l.Timeout+retryGrace
}
