package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// hungFor is how long a node counts as hung after its latest timeout. Then live moves are tried again, because only they can show that the
// node has recovered.
const hungFor = 10 * time.Second

// takeoverTimeouts detects a hung node. It holds the live moves that have timed out waiting for the node since it last responded to one.
type takeoverTimeouts struct {
	timedOutClients []outcome
	latest          time.Time // When the latest of them timed out.
}

// record adds a live move that has timed out, and forgets all timeouts if the node has responded. A client stays connected after a timeout
// only if the node has responded in the end. Other results say nothing about the node.
func (t *takeoverTimeouts) record(a *attempt, now time.Time) {
	timedOut := a.result.Reason == served.OldNodeSilent
	respondedLate := timedOut && a.result.Outcome == served.Stayed
	if a.result.Outcome == served.Moved || respondedLate {
		t.timedOutClients = nil
	} else if timedOut {
		t.timedOutClients = appendOutcome(t.timedOutClients, a.outcome())
		t.latest = now
	}
}

// isHung reports whether enough clients have timed out in a row, the latest of them within hungFor. The timeouts themselves do not expire,
// so after that time a single further one makes the node count as hung again.
func (t *takeoverTimeouts) isHung(now time.Time) bool {
	return len(t.timedOutClients) >= minHarmfulFailures && now.Sub(t.latest) < hungFor
}
