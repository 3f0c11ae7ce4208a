package relay

import "time"

// graceTimes limit how long closing a [Pair] or a [Stream] may take. They are not configurable. They are fields instead of constants so
// that a test on a busy host can lengthen the limits that it does not examine.
type graceTimes struct {
	// toClosePair is how long a pair may take to finish its current write after Close. It also limits the last steps of a graceful close.
	toClosePair time.Duration
	// backlog replaces toClosePair in a graceful close if some of the client's bytes still wait for the endpoint. It is longer, because an
	// endpoint that is busy or limits the client's rate often stops reading for more than a second.
	backlog time.Duration
	// afterError is how long one direction may go on after the other has failed. It lets the bytes that were already sent arrive.
	afterError time.Duration
	// toCloseStream is how long a stream may take, after Close or the peer's EOF, to send its queued bytes and finish closing.
	toCloseStream time.Duration
}

func defaultGraceTimes() graceTimes {
	return graceTimes{toClosePair: time.Second, backlog: 5 * time.Second, afterError: time.Second, toCloseStream: 5 * time.Second}
}

// afterFinal returns how long a pair may go on after the final packet (the DISCONNECT) of a graceful close.
func (g graceTimes) afterFinal(endpointHasBacklog bool) time.Duration {
	if endpointHasBacklog {
		return g.backlog
	}
	return g.toClosePair
}
