package livemove

import "time"

// backpressure follows a client that is slow to take what the nodes send. The driver stops reading from them then, so their responses are
// late through no fault of theirs.
type backpressure struct {
	paused bool      // The nodes have been paused since the last call of delayedNodes.
	alive  time.Time // When the client last had capacity, or sent anything.

	read             uint64 // What the client had sent at that time,
	readWithCapacity uint64 // and when it last had capacity.
}

// observe is called whenever the driver decides whether to read from the nodes.
func (p *backpressure) observe(client *leg) {
	full := client.isFull()
	if !full || client.read != p.read {
		p.alive, p.read = time.Now(), client.read
	}
	if !full {
		p.readWithCapacity = client.read
	}
	p.paused = p.paused || full
}

// delayedNodes reports whether the time since its previous call is the client's. A client that has shown no sign of life for its idle timeout
// gets no more time. An idle timeout of 0 means none.
func (p *backpressure) delayedNodes(idle time.Duration) bool {
	paused := p.paused
	p.paused = false
	return paused && (idle == 0 || time.Since(p.alive) < idle)
}

// floods reports whether a client that takes nothing has sent so much that it must be paused too, because the move responds to its pings. Until
// then its pings and acknowledgements have to pass, or its node would give it up.
func (p *backpressure) floods(client *leg) bool {
	return client.read-p.readWithCapacity > maxLegBacklog
}
