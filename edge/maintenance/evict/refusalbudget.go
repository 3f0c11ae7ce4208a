package evict

import "time"

// refusalsPerLogin is how much one successful login adds to a [refusalBudget].
const refusalsPerLogin = 8

// refusalBudget limits how many refused live moves are blamed on their clients. An expired token and a failed user database cause the same
// refusal, and only the login of another client tells them apart. A blamed client is disconnected if it keeps failing. Without a limit,
// one successful login during an outage would put the blame on every refused client, and could disconnect all clients of a small node.
type refusalBudget struct {
	remaining int
	lastLogin time.Time // When the latest successful login of an evicted client began.
}

func (b *refusalBudget) addLogin(began time.Time) {
	b.remaining += refusalsPerLogin
	b.lastLogin = later(b.lastLogin, began)
}

// addRenewal adds the login of a client that has reconnected after its live move was rejected, probably with a renewed token. Reconnecting
// evidently helps, so the budget rises to at least maxOutcomes, which covers all refusals that a breaker remembers.
func (b *refusalBudget) addRenewal(began time.Time) {
	b.addLogin(began)
	b.remaining = max(b.remaining, maxOutcomes)
}

func (b *refusalBudget) discard() { b.remaining = 0 }

// take reports whether a refused attempt may be blamed on its client, and if so deducts it. An attempt that began after the latest login
// may not, because an outage may have started in between.
func (b *refusalBudget) take(began time.Time) bool {
	if b.remaining == 0 || began.After(b.lastLogin) {
		return false
	}
	b.remaining--
	return true
}
