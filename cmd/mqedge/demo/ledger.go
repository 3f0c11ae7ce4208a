package demo

import (
	"slices"
	"time"
)

// ledger tracks every message until it is delivered or lost. A message is lost if it was not both acknowledged to its
// sender and delivered to its receiver within [timeout], although both connections existed all the time. If one of
// them ended meanwhile, QoS 1 without a persistent session guarantees nothing. Such a message is neither delivered
// nor lost, unless it arrives nevertheless.
//
// It is not safe for use by several goroutines at once.
type ledger struct {
	open    map[message]*entry
	counts  tally
	latency latencies
}

// message identifies a message while it is tracked.
type message struct {
	sender int
	id     uint16 // the packet identifier
}

type entry struct {
	published        time.Time
	receiver         int
	acked, delivered bool
	interrupted      bool // The sender or the receiver was disconnected meanwhile.
}

// tally counts all messages so far.
type tally struct {
	published, acknowledged, delivered, interrupted, lost int
}

func newLedger() *ledger {
	return &ledger{open: make(map[message]*entry), latency: latencies{limit: 1000}}
}

// published must be called before the message is sent; connected says whether both connections exist.
func (l *ledger) published(m message, receiver int, connected bool, now time.Time) {
	l.counts.published++
	l.open[m] = &entry{published: now, receiver: receiver, interrupted: !connected}
}

func (l *ledger) acknowledged(m message) {
	if e := l.open[m]; e != nil && !e.acked {
		e.acked = true
		l.counts.acknowledged++
		l.forgetIfComplete(m, e)
	}
}

// delivered ignores duplicates, which QoS 1 permits.
func (l *ledger) delivered(m message, now time.Time) {
	if e := l.open[m]; e != nil && !e.delivered {
		e.delivered = true
		l.counts.delivered++
		l.latency.add(now.Sub(e.published))
		l.forgetIfComplete(m, e)
	}
}

func (l *ledger) forgetIfComplete(m message, e *entry) {
	if e.acked && e.delivered {
		delete(l.open, m)
	}
}

// disconnected is called when the connection of a device has ended.
func (l *ledger) disconnected(device int) {
	for m, e := range l.open {
		if m.sender == device || e.receiver == device {
			e.interrupted = true
		}
	}
}

// pending returns the number of messages that must still arrive.
func (l *ledger) pending() int {
	n := 0
	for _, e := range l.open {
		if !e.interrupted {
			n++
		}
	}
	return n
}

// tally stops waiting for messages that are older than timeout, and returns the counts.
func (l *ledger) tally(now time.Time) tally {
	for m, e := range l.open {
		if now.Sub(e.published) < timeout {
			continue
		}
		delete(l.open, m)
		switch {
		case !e.interrupted:
			l.counts.lost++
		case !e.delivered:
			l.counts.interrupted++
		}
	}
	return l.counts
}

// latencies keeps the latest measurements.
type latencies struct {
	limit int
	ring  []time.Duration
	next  int
}

func (l *latencies) add(d time.Duration) {
	if len(l.ring) < l.limit {
		l.ring = append(l.ring, d)
		return
	}
	l.ring[l.next] = d
	l.next = (l.next + 1) % l.limit
}

// quantile returns the q-quantile, or zero without measurements.
func (l *latencies) quantile(q float64) time.Duration {
	if len(l.ring) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(l.ring))
	rank := int(q*float64(len(sorted)) + 0.999999)
	return sorted[min(max(rank, 1), len(sorted))-1]
}

// rate measures how fast a counter grows.
type rate struct {
	samples []sample
}

type sample struct {
	at    time.Time
	count int
}

const rateWindow = 3 * time.Second

// perSecond adds a measurement and returns the rate over the window before it.
func (r *rate) perSecond(now time.Time, count int) float64 {
	r.samples = append(r.samples, sample{now, count})
	for len(r.samples) > 2 && now.Sub(r.samples[0].at) > rateWindow {
		r.samples = r.samples[1:]
	}
	first := r.samples[0]
	if elapsed := now.Sub(first.at).Seconds(); elapsed > 0 {
		return float64(count-first.count) / elapsed
	}
	return 0
}
