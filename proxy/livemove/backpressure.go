package livemove

import "time"

// backpressure tracks a client that reads slowly during a live move. While the client's send backlog is full, the [driver] stops reading
// from the nodes. Their responses are then late, and that time must not count towards their timeouts.
type backpressure struct {
	paused     bool      // The nodes have been paused since the last call of delayedNodes.
	lastActive time.Time // When the client's backlog last had capacity, or the client last sent anything.

	readWhenActive   uint64 // Bytes read from the client by lastActive.
	readWithCapacity uint64 // Bytes read from the client when its backlog last had capacity.
}

// observe updates the state. The driver calls it whenever it decides whether to read from the nodes.
func (p *backpressure) observe(client *leg) {
	hasCapacity := !client.isFull()
	hasSent := client.read != p.readWhenActive
	if hasCapacity || hasSent {
		p.lastActive = time.Now()
		p.readWhenActive = client.read
	}
	if hasCapacity {
		p.readWithCapacity = client.read
	} else {
		p.paused = true
	}
}

// delayedNodes reports whether the client has made the driver pause the nodes since the previous call, so that their timeouts are to be
// extended. It returns false once the client has been inactive for its idle timeout. An idle timeout of 0 means none.
func (p *backpressure) delayedNodes(idle time.Duration) bool {
	if !p.paused {
		return false
	}
	p.paused = false
	timedOut := idle != 0 && time.Since(p.lastActive) >= idle
	return !timedOut
}

// isFlooding reports whether a client with a full backlog has sent so much that it must be paused too, because the responses to its pings
// add to that backlog. Below this limit its pings and acknowledgements must still be read, or its node would time it out.
func (p *backpressure) isFlooding(client *leg) bool {
	return client.read-p.readWithCapacity > maxLegBacklog
}
