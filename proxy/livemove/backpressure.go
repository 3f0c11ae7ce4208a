package livemove

import "time"

// backpressure tracks a client that reads slowly while it is moved from one broker node to another. The client's backlog is the data that
// waits to be sent to it. While the backlog is full, the [driver] stops reading from the nodes. Their responses are then late through no
// fault of theirs, so their timeouts must be extended.
type backpressure struct {
	paused     bool      // The nodes have been paused since the last call of grantExtension.
	lastActive time.Time // When the client's backlog last had capacity, or the client last sent anything.

	bytesAtLastActive   uint64 // The client's bytesRead at the time lastActive.
	bytesAtLastCapacity uint64 // The client's bytesRead when its backlog last had capacity.
}

// observe samples the client's connection (its leg). The driver calls it when it decides whether to read from the nodes.
func (p *backpressure) observe(client *leg) {
	hasCapacity := !client.isFull()
	hasSent := client.bytesRead != p.bytesAtLastActive
	if hasCapacity || hasSent {
		p.lastActive = time.Now()
		p.bytesAtLastActive = client.bytesRead
	}
	if hasCapacity {
		p.bytesAtLastCapacity = client.bytesRead
	} else {
		p.paused = true
	}
}

// grantExtension reports whether to extend the nodes' timeouts, because the nodes were paused since the previous call. So that a dead
// client cannot prolong the move forever, it refuses once the client has been inactive for idleTimeout (0 means no limit).
func (p *backpressure) grantExtension(idleTimeout time.Duration) bool {
	if !p.paused {
		return false
	}
	p.paused = false
	timedOut := idleTimeout != 0 && time.Since(p.lastActive) >= idleTimeout
	return !timedOut
}

// isFlooding reports whether the driver must stop reading from the client too. A client with a full backlog is normally still read, or its
// node would time it out. But the responses to its pings add to the backlog, so there is a limit on what it may send meanwhile.
func (p *backpressure) isFlooding(client *leg) bool {
	return client.bytesRead-p.bytesAtLastCapacity > maxLegBacklog
}
