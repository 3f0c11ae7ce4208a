package gossip

import (
	"errors"
	"math/rand/v2"
	"time"
)

const (
	maxRegularState = 64 << 10 // bytes; all sets up to this size are part of every regular exchange
	maxJoinState    = 8 << 20  // bytes; the same when a node joins
	answerSize      = 256 << 10

	fetchInterval = 300 * time.Millisecond
	fetchGiveUp   = 30 * time.Second // the next exchange of states tries again
	maxFirstNews  = 8
	startupTime   = 30 * time.Second

	originRequests = 8 // how many members request a set from its origin; the others ask each other
)

var errRefused = errors.New("refused")

// missingSet is a set that exists but is not known here.
type missingSet struct {
	seq      uint64
	since    time.Time
	next     time.Time // when to request it
	requests int
}

// The receive functions process messages of other members. n.mu is held.

func (n *Node) receiveDelta(d delta, raw []byte, now time.Time) {
	news, fetch := n.catalog.patch(d, now)
	s := n.catalog.sets[d.origin]
	if d.origin != n.name && d.to > n.relayed[d.origin] && (fetch || s != nil && s.seq == d.to) {
		// Relay it even if it is known from an exchange of states: otherwise it would not reach everyone.
		n.relayed[d.origin] = d.to
		if len(raw) <= packetSize {
			n.outbox.broadcastDelta(d.origin, append([]byte(nil), raw...), nil)
		}
	}
	switch {
	case fetch:
		n.receiveDigest(d.origin, d.to, now)
	case news:
		n.setChanged(d.origin, d.left, now)
	}
}

func (n *Node) receiveSet(s wireSet, now time.Time) (news bool) {
	news = n.catalog.put(s, now)
	if news {
		n.setChanged(s.origin, s.left, now)
	}
	return news
}

// receiveState processes the state of another node. New sets and records are relayed, because the other node may come from the far side of
// a partition. A node that has just started does not relay them, since everything is new to it alone.
func (n *Node) receiveState(s state, now time.Time) {
	var news []string
	for _, set := range s.sets {
		if n.receiveSet(set, now) {
			news = append(news, set.origin)
		}
	}
	for _, g := range s.digests {
		n.receiveDigest(g.origin, g.seq, now)
	}
	starting := now.Sub(n.started) < startupTime
	n.replica.receive(s.facts, starting, now)
	if len(news) > maxFirstNews && starting {
		return
	}
	for _, origin := range news {
		s := n.catalog.sets[origin]
		if s.seq <= n.relayed[origin] {
			continue
		}
		n.relayed[origin] = s.seq
		d := delta{origin: origin, to: s.seq, left: s.left, changed: s.wire(0).announcements}
		b := encodeDelta(d)
		if len(b) > packetSize {
			b = encodeDelta(delta{origin: origin, from: s.seq, to: s.seq, left: s.left})
		}
		n.outbox.broadcastDelta(origin, b, nil)
	}
}

// setChanged is called after a set was replaced.
func (n *Node) setChanged(origin string, left bool, now time.Time) {
	if l := n.missing[origin]; l != nil && l.seq <= n.catalog.sets[origin].seq {
		delete(n.missing, origin)
	}
	delay := batchInterval
	if left {
		delay = 0
	}
	n.schedule.noteChange(now, delay)
}

// receiveDigest records that a set exists. It will be requested if it is newer than the known one.
func (n *Node) receiveDigest(origin string, seq uint64, now time.Time) {
	if origin == n.name || len(n.missing) >= maxSets {
		return
	}
	if s := n.catalog.sets[origin]; s != nil && s.seq >= seq {
		return
	}
	if l := n.missing[origin]; l != nil {
		l.seq = max(l.seq, seq)
		return
	}
	n.missing[origin] = &missingSet{seq: seq, since: now, next: now.Add(rand.N(fetchInterval))}
	signal(n.schedule.wake)
}

// requestMissing requests missing sets and returns when to call it again. At first only the origin has the newest set, so a few members
// request it there and the others from random members. The number of members that have it doubles with every round, and none gets requests
// from all. n.mu is held.
func (n *Node) requestMissing(now time.Time) time.Time {
	var next time.Time
	var living []string
	requests := make(map[string][]digest)
	for origin, l := range n.missing {
		if now.Sub(l.since) > fetchGiveUp {
			delete(n.missing, origin)
			continue
		}
		if !now.Before(l.next) {
			if living == nil {
				for name, m := range n.catalog.members {
					if m.Alive {
						living = append(living, name)
					}
				}
			}
			if len(living) > 0 {
				to := living[rand.IntN(len(living))]
				if n.catalog.alive(origin) && (l.requests%8 == 7 || rand.IntN(len(living)) < originRequests) {
					to = origin
				}
				var have uint64
				if s := n.catalog.sets[origin]; s != nil {
					have = s.seq
				}
				requests[to] = append(requests[to], digest{origin, have})
			}
			l.requests++
			l.next = now.Add(fetchInterval/2 + rand.N(fetchInterval))
		}
		if next.IsZero() || l.next.Before(next) {
			next = l.next
		}
	}
	for to, sets := range requests {
		message := encodeRequest(request{n.name, sets})
		n.outbox.enqueue(send{to, func() [][]byte { return [][]byte{message} }})
	}
	return next
}

// answer sends the requested sets that are known here. n.mu is held.
func (n *Node) answer(w request) {
	if !n.catalog.alive(w.from) {
		return
	}
	n.outbox.enqueue(send{w.from, func() [][]byte {
		now := time.Now()
		var messages [][]byte
		var sets []wireSet
		size := 0
		flush := func() {
			if len(sets) > 0 {
				messages = append(messages, encodeSets(sets))
			}
			sets, size = nil, 0
		}
		for _, g := range w.have {
			s := n.catalog.sets[g.origin]
			if g.origin == n.name {
				s = &n.catalog.own.set
			}
			if s == nil || s.seq <= g.seq {
				continue
			}
			wire := n.wire(s, now)
			sets = append(sets, wire)
			if size += len(appendSet(nil, wire)); size > answerSize {
				flush()
			}
		}
		flush()
		return messages
	}})
}

func (n *Node) wire(s *set, now time.Time) wireSet {
	if s.origin == n.name {
		return s.wire(0)
	}
	return s.wire(n.catalog.age(s, now))
}

// encodeOwnState returns this node's part of an exchange of states.
func (n *Node) encodeOwnState(join bool, now time.Time) []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	var s state
	size, limit := 0, maxRegularState
	if join {
		limit = maxJoinState
	}
	all := []*set{}
	if n.catalog.own.seq > 0 {
		all = append(all, &n.catalog.own.set)
	}
	for _, known := range n.catalog.sets {
		if n.catalog.age(known, now) <= n.catalog.lifetime(known.left) && !n.catalog.superseded(known) {
			all = append(all, known)
		}
	}
	for _, known := range all {
		w := n.wire(known, now)
		if size += len(appendSet(nil, w)); size > limit {
			break
		}
		s.sets = append(s.sets, w)
	}
	if size > limit {
		if !join {
			s.sets = nil
		}
		for _, known := range all[len(s.sets):] {
			s.digests = append(s.digests, digest{known.origin, known.seq})
		}
	}
	s.facts = n.replica.facts(now, n.Encrypted())
	return encodeState(s)
}
