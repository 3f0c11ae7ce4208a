package reach

import "time"

// decideToKeepWaiting is called every few seconds while the current endpoint has not responded to CONNECT. It reports whether to go on
// waiting, and updates l.extension for [Login.isTooLateForAnother].
//
// The wait normally ends after [Login].Timeout. But all endpoints may be slow, for example because they share an authentication database.
// Starting again elsewhere would then only lose this login's progress and add load. So the wait is extended, up to MaxTimeout, unless an
// endpoint without recent slow logins can still be tried.
func (l *Login) decideToKeepWaiting() bool {
	a := &l.current
	waited := time.Since(a.waitingSince)
	if waited < l.Timeout {
		return true
	}
	if waited >= l.MaxTimeout {
		l.extension = 0 // The whole wait now counts in isTooLateForAnother, so that it is not repeated elsewhere.
		return false
	}
	l.extension = waited - l.Timeout
	canTryFasterEndpoint := !l.isTooLateForAnother() && l.Search.HasPromptAlternative(&a.lease)
	return !canTryFasterEndpoint
}

// nextReadTimeout returns how long to wait for a response before [Login.decideToKeepWaiting] decides again.
func (l *Login) nextReadTimeout() time.Duration {
	waited := time.Since(l.current.waitingSince)
	if waited < l.Timeout {
		return min(overdueAfter, l.Timeout-waited)
	}
	return min(overdueAfter, l.MaxTimeout-waited)
}

// isTooLateForAnother applies the time limit for retries. l.extension, the part of a wait beyond Timeout, does not count.
func (l *Login) isTooLateForAnother() bool {
	return time.Since(l.searchBegan)-l.extension > l.Timeout+retryGrace
}
