package livemove

import "time"

// backpressure tracks a client that reads slowly while it is moved from one broker node to another. The client's backlog is the data that
// waits to be sent to it. While the backlog is full, the [driver] stops reading from the nodes. Their responses are then late through no
// fault of theirs, so their timeouts must be extended.
type backpressure struct {
	paused     bool      // The nodes have been paused since the last call of hasDelayedNodes.
	lastActive time.Time // When the client's backlog last had capacity, or the client last sent anything.

	readWhenActive   uint64 // Bytes read from the client by lastActive.
	readWithCapacity uint64 // Bytes read from the client when its backlog last had capacity.
}

// observe updates the state. The driver calls it whenever it decides whether to read from the nodes.
func (p *backpressure) observe(client *leg) {
	hasCapacity := !client.isFull()
	hasSent := client.bytesRead != p.readWhenActive
	if hasCapacity || hasSent {
		p.lastActive = time.Now()
		p.readWhenActive = client.bytesRead
	}
	if hasCapacity {
		p.readWithCapacity = client.bytesRead
	} else {
		p.paused = true
	}
}

// hasDelayedNodes reports whether the nodes were paused since the previous call. It returns false once the client has been inactive for its
// idle timeout. An idle timeout of 0 means none.
func (p *backpressure) hasDelayedNodes(idle time.Duration) bool {
	if !p.paused {
		return false
	}
	p.paused = false
	timedOut := idle != 0 && time.Since(p.lastActive) >= idle
	return !timedOut
}

// isFlooding reports whether the driver must stop reading from the client too. A client with a full backlog is normally still read, or its
// node would time it out. But the responses to its pings add to the backlog, so there is a limit on what it may send meanwhile.
func (p *backpressure) isFlooding(client *leg) bool {
	return client.bytesRead-p.readWithCapacity > maxLegBacklog
}
