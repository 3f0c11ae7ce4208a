package gossip

import (
	"maps"
	"time"
)

// A node that learns of more than maxFirstNews sets or records at once, within startupTime of its start, does not relay them. They are
// probably new to this node alone.
const (
	maxFirstNews = 8
	startupTime  = 30 * time.Second
)

// spreader stores the sets of other members in the catalog, and relays each version at most once. Node.mu guards it.
type spreader struct {
	catalog  *catalog
	outbox   *outbox
	schedule *schedule
	fetcher  *fetcher

	relayed map[string]uint64 // By origin, the newest sequence number that was relayed.
}

// receiveDelta applies a change to a set, and relays its encoded form, raw. If the change does not apply to the known version, the whole
// set is fetched.
func (sp *spreader) receiveDelta(d delta, raw []byte, now time.Time) {
	news, fetch := sp.catalog.patch(d, now)
	s := sp.catalog.sets[d.origin]
	// The newest version is relayed even if it is known from an exchange of states, because otherwise it would not reach everyone.
	isNewest := fetch || s != nil && s.seq == d.to
	if isNewest && d.origin != sp.catalog.own.origin && d.to > sp.relayed[d.origin] {
		sp.relayed[d.origin] = d.to
		if len(raw) <= packetSize {
			sp.outbox.broadcastDelta(d.origin, append([]byte(nil), raw...), nil)
		}
	}
	switch {
	case fetch:
		sp.fetcher.receiveDigest(d.origin, d.to, now)
	case news:
		sp.setChanged(s, now)
	}
}

// receiveSets stores whole sets, and returns the origins of those that were new.
func (sp *spreader) receiveSets(sets []wireSet, now time.Time) (news []string) {
	for _, w := range sets {
		if sp.catalog.put(w, now) {
			sp.setChanged(sp.catalog.sets[w.origin], now)
			news = append(news, w.origin)
		}
	}
	return news
}

// setChanged is called with a set that has entered the catalog. A leave does not wait for a batch, so that no more clients are sent there.
func (sp *spreader) setChanged(s *set, now time.Time) {
	sp.fetcher.noteArrival(s)
	delay := batchInterval
	if s.left {
		delay = 0
	}
	sp.schedule.noteChange(now, delay)
}

// relaySets broadcasts the sets that were new in an exchange of states, because the other node may come from the far side of a partition.
// If a set does not fit into a packet, only its sequence number is sent. See startupTime for a node that is starting.
func (sp *spreader) relaySets(origins []string, starting bool) {
	if len(origins) > maxFirstNews && starting {
		return
	}
	for _, origin := range origins {
		s := sp.catalog.sets[origin]
		if s.seq <= sp.relayed[origin] {
			continue
		}
		sp.relayed[origin] = s.seq
		message := encodeDelta(delta{origin: origin, to: s.seq, left: s.left, changed: s.wire(0).announcements})
		if len(message) > packetSize {
			message = encodeDelta(delta{origin: origin, from: s.seq, to: s.seq, left: s.left})
		}
		sp.outbox.broadcastDelta(origin, message, nil)
	}
}

// prune forgets what was relayed of the sets that are neither known nor being fetched.
func (sp *spreader) prune() {
	maps.DeleteFunc(sp.relayed, func(origin string, _ uint64) bool {
		return sp.catalog.sets[origin] == nil && sp.fetcher.missing[origin] == nil
	})
}
