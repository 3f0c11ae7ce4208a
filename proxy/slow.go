package proxy

import (
	"net/netip"
	"slices"
	"time"
)

// This file decides which setup yields its place when a limit is full. None does so at once: in a storm each device would then be displaced
// by the next one, and none would finish.

const (
	// silentAfter is how long a client may take for its first byte. That byte follows the TCP handshake at once, at any distance, so this
	// only has to allow for a lost segment or two.
	silentAfter = 5 * time.Second
	// slowAfter is how long a client that has begun may take for one step. A small device can compute for many seconds in its handshake, so a
	// pause within a step proves nothing. EMQX itself allows 15 s.
	slowAfter = 20 * time.Second
)

// places are what a setup holds or needs. The zero value is a place in the budget, which every setup has.
type places struct {
	limits  limitSet
	address netip.Addr // It is only set with perIPLimit.
}

// include reports whether p has the needed place.
func (p places) include(needed places) bool {
	sameAddress := needed.limits != perIPLimit || p.address == needed.address
	return p.limits&needed.limits == needed.limits && sameAddress
}

// isSilent reports whether a listed client has sent nothing at all for longer than it may while its place is needed.
func (c *awaitedClient) isSilent(now time.Time) bool {
	return c.tcp.Received() <= c.headerSize && now.Sub(c.since) >= silentAfter
}

// mustYield reports whether a listed client loses its place if that is needed.
func (c *awaitedClient) mustYield(now time.Time) bool {
	return c.isSilent(now) || now.Sub(c.since) >= slowAfter
}

// yieldOrder says who yields each kind of place next. It is kept for a moment, so that a flood at a full limit does not cause a search for
// each connection.
type yieldOrder struct {
	made   time.Time
	queues map[places][]*candidate
}

// candidate is an entry of a yieldOrder. Its client becomes nil when that leaves the list, because setups are reused.
type candidate struct{ client *awaitedClient }

// newYieldOrder ranks the clients of a list: the silent ones by age, and then those that are only slow.
func newYieldOrder(oldest *awaitedClient, now time.Time) yieldOrder {
	var silent, slow []*awaitedClient
	for c := oldest; c != nil && now.Sub(c.since) >= silentAfter; c = c.newer {
		switch {
		case c.isSilent(now):
			silent = append(silent, c)
		case c.mustYield(now):
			slow = append(slow, c)
		}
	}
	o := yieldOrder{made: now, queues: make(map[places][]*candidate)}
	for _, c := range slices.Concat(silent, slow) {
		if c.candidate == nil {
			c.candidate = &candidate{c}
		}
		for _, place := range []places{{}, {limits: listenerLimit}, {limits: halfOpenLimit}, {perIPLimit, c.holds.address}} {
			if c.holds.include(place) {
				o.queues[place] = append(o.queues[place], c.candidate)
			}
		}
	}
	return o
}

// next returns the client that yields the needed place, or nil.
func (o *yieldOrder) next(needed places, now time.Time) *awaitedClient {
	queue := o.queues[needed]
	for i, entry := range queue {
		if c := entry.client; c != nil && c.mustYield(now) {
			o.queues[needed] = queue[i+1:]
			return c
		}
	}
	delete(o.queues, needed)
	return nil
}
