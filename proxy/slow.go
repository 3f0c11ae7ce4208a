package proxy

import (
	"slices"
	"time"
)

// When a listener is at a connection limit, the [reclaimer] frees a slot by closing a client that is slow to log in. This file decides
// which clients are slow, and which is closed first. Every client gets a grace period for each step, such as the TLS handshake or CONNECT.
// Otherwise, in a reconnect storm, each new device would displace the previous one, and none would finish.

const (
	// silentAfter is how long a client may take for its first byte. Clients send it right after the TCP handshake, so this only has to
	// allow for a lost segment or two.
	silentAfter = 5 * time.Second
	// slowAfter is how long a client that has sent something may take for one step. A small device can compute for many seconds in its
	// handshake, so a pause within a step does not make it slow. EMQX itself allows 15 s.
	slowAfter = 20 * time.Second
	// rankingLifetime is how long a [slowRanking] is reused, so that a flood at a full limit does not cause a search for each connection.
	rankingLifetime = 250 * time.Millisecond
)

// isSilent reports whether the client has sent nothing but a PROXY header, and has had enough time for its first byte.
func (c *awaitedClient) isSilent(now time.Time) bool {
	return c.tcp.Received() <= c.headerSize && now.Sub(c.since) >= silentAfter
}

// isSlow reports whether the client has used up its grace period, and so may be closed if its slots are needed.
func (c *awaitedClient) isSlow(now time.Time) bool {
	return c.isSilent(now) || now.Sub(c.since) >= slowAfter
}

// slowRanking is a snapshot of the slow clients, in the order in which they are closed. Closing a client frees only the slots that it
// holds. So there is a queue for each limit (for each address in the per-IP limit), and one with all slow clients.
type slowRanking struct {
	made   time.Time
	queues map[slotSet][]*candidate
}

// candidate is an entry of a slowRanking. [awaitedList.remove] sets its client to nil when the step ends. A ranking cannot point to the
// client directly, because an awaitedClient (the timer of a step) is reused for other connections.
type candidate struct{ client *awaitedClient }

// rankSlowClients ranks the slow clients of an [awaitedList]. Silent clients come first, because one that has sent something is more likely
// to be a real device. Within each group, the oldest comes first.
func rankSlowClients(oldest *awaitedClient, now time.Time) slowRanking {
	var silent, slow []*awaitedClient
	for c := oldest; c != nil && now.Sub(c.since) >= silentAfter; c = c.newer {
		switch {
		case c.isSilent(now):
			silent = append(silent, c)
		case c.isSlow(now):
			slow = append(slow, c)
		}
	}
	r := slowRanking{made: now, queues: make(map[slotSet][]*candidate)}
	for _, c := range slices.Concat(silent, slow) {
		if c.candidate == nil {
			c.candidate = &candidate{c}
		}
		perIPSlot := slotSet{limits: perIPLimit, address: c.heldSlots.address}
		// Every client holds noParticularSlot.
		for _, slot := range []slotSet{noParticularSlot, {limits: listenerLimit}, {limits: halfOpenLimit}, perIPSlot} {
			if c.heldSlots.contains(slot) {
				r.queues[slot] = append(r.queues[slot], c.candidate)
			}
		}
	}
	return r
}

// pop removes and returns the first client that holds the needed slot, or nil. It checks again, because a client may have finished
// its step or sent its first byte since the ranking was made.
func (r *slowRanking) pop(needed slotSet, now time.Time) *awaitedClient {
	queue := r.queues[needed]
	for i, entry := range queue {
		if c := entry.client; c != nil && c.isSlow(now) {
			r.queues[needed] = queue[i+1:]
			return c
		}
	}
	delete(r.queues, needed)
	return nil
}
