package evict

import "time"

// refusalsPerLogin is how much one successful login adds to a [refusalBudget].
const refusalsPerLogin = 8

// refusalBudget limits how many refused live moves are blamed on their clients.
//
// A live move replays a client's login at another node. A refusal may mean an expired token, or an outage of the user database. If another
// client logs in afterwards, the refused one is blamed, and disconnected if it keeps failing. Otherwise it stays connected and is retried.
// Without a limit, one successful login during an outage could disconnect every refused client.
type refusalBudget struct {
	remaining int
	lastLogin time.Time // When the latest successful login of an evicted client began.
}

func (b *refusalBudget) addLogin(began time.Time) {
	b.remaining += refusalsPerLogin
	b.lastLogin = later(b.lastLogin, began)
}

// addRenewal adds the login of a client that has reconnected after its live move was rejected, probably with a renewed token. Reconnecting
// evidently helps, so the budget rises enough to blame all recently refused clients, of which maxOutcomes are remembered.
func (b *refusalBudget) addRenewal(began time.Time) {
	b.addLogin(began)
	b.remaining = max(b.remaining, maxOutcomes)
}

func (b *refusalBudget) discard() { b.remaining = 0 }

// tryBlame reports whether a refused attempt may be blamed on its client, and if so deducts it. An attempt that began after the latest
// login may not, because an outage may have started in between.
func (b *refusalBudget) tryBlame(began time.Time) bool {
	if b.remaining == 0 || began.After(b.lastLogin) {
		return false
	}
	b.remaining--
	return true
}
