package evict

import (
	"cmp"
	"slices"
	"time"
)

const (
	// minWindow is how many live moves may be in flight however slow they are, unless this process lacks resources.
	minWindow = 32
	// jitter is how much longer moves may take for other reasons than load on the cluster.
	jitter = 50 * time.Millisecond
)

// window limits the live moves in flight, as TCP's congestion window limits segments. It grows while evictions need more moves and the
// moves stay as quick as before. If they get slower, logins are waiting for each other, and more moves would only delay the logins of
// devices that have no connection to fall back on. The zero value is ready.
//
// A fixed limit would be too small for a distant authentication service, and too large for a weak one. A round is judged by its median,
// which a few slow devices cannot change. Moves from a terminating pod have no window, because the clients that had to wait would reconnect
// and log in all the same.
type window struct {
	size   int             // 0 means minWindow.
	filled bool            // A move has had to wait in this round.
	round  []time.Duration // The times of its moves. A round has as many moves as the window.

	quickest time.Duration // The lowest median of a round.
	measured bool          // A round has ended.
}

func (w *window) limit() int { return cmp.Or(w.size, minWindow) }

// admits reports whether another move may begin. If not, it notes that the window was too small in this round.
func (w *window) admits(inFlight int) bool {
	if inFlight < w.limit() {
		return true
	}
	w.filled = true
	return false
}

// observe notes the time of a move that has included a login, and ends the round if that was its last move.
func (w *window) observe(took time.Duration) {
	w.round = append(w.round, took)
	if len(w.round) >= w.limit() {
		w.endRound()
	}
}

// endRound halves the window if the moves have become slower, and otherwise doubles it if a move has had to wait.
func (w *window) endRound() {
	slices.Sort(w.round)
	typical := w.round[len(w.round)/2]
	if !w.measured || typical < w.quickest {
		w.quickest = typical
	}
	congested := typical > w.quickest*3/2+jitter
	switch {
	case congested:
		halved := max(w.limit()/2, minWindow)
		w.size = min(halved, w.limit()) // shrinkTo may have set it below minWindow.
	case w.filled:
		w.size = 2 * w.limit()
	}
	w.round = w.round[:0]
	w.filled = false
	w.measured = true
}

// shrinkTo is called when this process has had no resources for more moves than those in flight.
func (w *window) shrinkTo(inFlight int) { w.size = min(w.limit(), inFlight) }
