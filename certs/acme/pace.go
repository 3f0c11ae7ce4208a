package acme

import (
	"encoding/json"
	"errors"
	"os"
	"time"
)

const (
	// No more than burstOrders are placed within burstTime of the first order of a series.
	burstOrders = 3
	burstTime   = time.Minute

	// maxClockAhead is how far in the future the last order may be. A later one would stop renewals until the clock has caught up.
	maxClockAhead = 10 * time.Minute
)

var errTooManyOrders = errors.New("the CA has not accepted or completed any of three orders within a minute")

// Series describes the recent orders of a certificate, by all edges. The zero value means that there were none.
type Series struct {
	Count  int       `json:"count"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
	Failed bool      `json:"failed"` // The last order has not produced a certificate.
}

// pauseAfter returns the pause after a number of orders. The first renewal may follow at once, because a CA can revoke a new certificate.
func pauseAfter(orders int) time.Duration {
	if orders < 2 {
		return 0
	}
	return retryAfter(orders - 1)
}

// next returns the earliest time of the next order. A pause ends in time to renew a certificate that expires at the given time, if that
// is not zero. If an operator is waiting, pauses grow only by a minute with each order.
func (s Series) next(expires time.Time, operatorWaits bool) time.Time {
	pause := pauseAfter(s.Count)
	shortest := min(pause, time.Duration(max(s.Count-2, 1))*time.Minute)
	switch {
	case operatorWaits:
		pause = shortest
	case expires.After(s.Last):
		pause = max(min(pause, expires.Sub(s.Last)/3*2), shortest)
	}
	return s.Last.Add(pause)
}

// with returns the series after one more order. An order that comes much later than it had to begins a new series.
func (s Series) with(now time.Time) Series {
	if now.Sub(s.Last) > 2*max(pauseAfter(s.Count+1), burstTime) {
		s = Series{First: now}
	}
	return Series{Count: min(s.Count+1, len(retryDelays)+1), First: s.First, Last: now, Failed: true}
}

// series returns the latest series that this process, the state directory or the other edges know.
func (c *Certificate) series() Series {
	var saved Series
	if data, err := os.ReadFile(c.options.path(".orders")); err == nil && json.Unmarshal(data, &saved) != nil {
		saved = Series{} // The next order replaces the file.
	}
	var latest Series
	for _, s := range []Series{c.ordered, saved, c.peers.Series(c.id)} {
		later := s.Last.After(latest.Last) || s.Last.Equal(latest.Last) && !s.Failed
		if later && time.Until(s.Last) < maxClockAhead {
			latest = s
		}
	}
	return latest
}

// saveSeries makes a series known to later processes and to the other edges. The lock of the state directory is held.
func (c *Certificate) saveSeries(s Series) error {
	c.ordered = s
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	c.peers.ShareSeries(c.id, s)
	return replace(c.options.path(".orders"), data)
}

// nextOrder returns when the pause after the last order ends. current may be nil.
func (c *Certificate) nextOrder(current *bundle) time.Time {
	s := c.series()
	var expires time.Time
	if current != nil {
		expires = current.leaf.NotAfter
	}
	retries, deleted := s.Failed && c.askedAt.After(s.Last), !s.Failed && current == nil
	return s.next(expires, retries || deleted || c.replaceBefore().After(s.Last))
}

// countRepeat counts an order that acmez repeats by itself, with another challenge or after a server error. Later in a series these are
// not counted, so that each attempt can try all challenges.
func (c *Certificate) countRepeat() error {
	now := time.Now()
	switch {
	case now.Sub(c.ordered.First) >= burstTime:
		return nil
	case c.ordered.Count >= burstOrders:
		return errTooManyOrders
	}
	return c.saveSeries(c.ordered.with(now))
}
