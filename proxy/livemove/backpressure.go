package livemove

import "time"

// backpressure follows a client that is slow to take what the nodes send. The driver stops reading from them then, so their responses are
// late through no fault of theirs.
type backpressure struct {
	paused bool      // The nodes have been paused since the last call of delayedNodes.
	alive  time.Time // When the client last had capacity, or sent anything.

	read             uint64 // How much the client had sent at the time alive.
	readWithCapacity uint64 // How much it had sent when it last had capacity.
}

// observe is called whenever the driver decides whether to read from the nodes. A client is alive if it takes what it is sent, or sends anything.
func (p *backpressure) observe(client *leg) {
	hasCapacity := !client.isFull()
	hasSent := client.read != p.read
	if hasCapacity || hasSent {
		p.alive = time.Now()
		p.read = client.read
	}
	if hasCapacity {
		p.readWithCapacity = client.read
	} else {
		p.paused = true
	}
}

// delayedNodes reports whether the client has held up the nodes since the previous call. A client that has shown no sign of life for its idle
// timeout gets no more time. An idle timeout of 0 means none.
func (p *backpressure) delayedNodes(idle time.Duration) bool {
	if !p.paused {
		return false
	}
	p.paused = false
	timedOut := idle != 0 && time.Since(p.alive) >= idle
	return !timedOut
}

// floods reports whether a client that takes nothing has sent so much that it must be paused too, because the move responds to its pings. Until
// then its pings and acknowledgements have to pass, or its node would give it up.
func (p *backpressure) floods(client *leg) bool {
	return client.read-p.readWithCapacity > maxLegBacklog
}
