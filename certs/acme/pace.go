package acme

import (
	"encoding/json"
	"errors"
	"os"
	"time"
)

// A CA limits how often a certificate may be ordered. This file spaces out the orders of all edges (mqedge instances) that share the
// certificate. Orders that follow each other closely form a [Series].

const (
	// No more than burstOrders are placed within burstTime of the first order of a series.
	burstOrders = 3
	burstTime   = time.Minute

	// A series whose last order is more than maxClockAhead in the future is ignored. Otherwise a wrong clock could block renewals.
	maxClockAhead = 10 * time.Minute
)

var errTooManyOrders = errors.New("the CA has not accepted or completed any of three orders within a minute")

// Series describes the recent orders of a certificate. The pause before the next order grows with Count. The zero value means no orders.
type Series struct {
	Count  int       `json:"count"`
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
	Failed bool      `json:"failed"` // True from the start of an order until it succeeds.
}

// pauseAfter returns the pause after a number of orders. There is none after the first, so that a new certificate that the CA revokes can
// be replaced at once.
func pauseAfter(orders int) time.Duration {
	if orders < 2 {
		return 0
	}
	return retryDelay(orders - 1)
}

// next returns the earliest time of the next order. The pause is shortened, but not below minPause, if an operator has asked for the order
// or the current certificate expires soon. expires is zero without a certificate.
func (s Series) next(expires time.Time, operatorWaits bool) time.Time {
	pause := pauseAfter(s.Count)
	linearPause := time.Duration(max(s.Count-2, 1)) * time.Minute // 1 minute after the third order, 2 after the fourth.
	minPause := min(pause, linearPause)
	switch {
	case operatorWaits:
		pause = minPause
	case expires.After(s.Last): // Leave time to renew the certificate before it expires.
		twoThirdsOfTimeLeft := expires.Sub(s.Last) / 3 * 2
		pause = max(min(pause, twoThirdsOfTimeLeft), minPause)
	}
	return s.Last.Add(pause)
}

// withOrder returns the series after one more order. After a gap of twice the next pause (at least 2 minutes), a new series begins.
func (s Series) withOrder(now time.Time) Series {
	if now.Sub(s.Last) > 2*max(pauseAfter(s.Count+1), burstTime) {
		s = Series{First: now}
	}
	const maxCount = len(retryDelays) + 1 // The pause stops growing here.
	return Series{Count: min(s.Count+1, maxCount), First: s.First, Last: now, Failed: true}
}

// series returns the latest series that this process, the state directory or the other edges know.
func (c *Certificate) series() Series {
	var saved Series
	if data, err := os.ReadFile(c.options.path(".orders")); err == nil && json.Unmarshal(data, &saved) != nil {
		saved = Series{} // The file is damaged. The next order replaces it.
	}
	var latest Series
	for _, s := range []Series{c.ownSeries, saved, c.peers.Series(c.id)} {
		later := s.Last.After(latest.Last) || s.Last.Equal(latest.Last) && !s.Failed // For the same order, success is the later news.
		if later && time.Until(s.Last) < maxClockAhead {
			latest = s
		}
	}
	return latest
}

// saveSeries stores a series in the state directory, whose lock must be held, and sends it to the other edges.
func (c *Certificate) saveSeries(s Series) error {
	c.ownSeries = s
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	c.peers.ShareSeries(c.id, s)
	return writeAtomically(c.options.path(".orders"), data)
}

// orderPauseEnd returns when the pause after the last order ends. current may be nil.
func (c *Certificate) orderPauseEnd(current *bundle) time.Time {
	s := c.series()
	var expires time.Time
	if current != nil {
		expires = current.leaf.NotAfter
	}
	retryRequested := s.Failed && c.retryRequestedAt.After(s.Last)
	// Without a failed order, a missing certificate was either removed or never ordered. In the second case there is no pause anyway.
	certificateDeleted := !s.Failed && current == nil
	operatorWaits := retryRequested || certificateDeleted || c.replacementCutoff().After(s.Last) // See [replaceFile].
	return s.next(expires, operatorWaits)
}

// countRepeat counts an order that the ACME library repeats by itself, with another challenge type or after a server error. Repeats are
// counted and limited only within burstTime of a series' first order. Otherwise a long series would forbid all repeats, leaving challenge
// types untried.
func (c *Certificate) countRepeat() error {
	now := time.Now()
	switch {
	case now.Sub(c.ownSeries.First) >= burstTime:
		return nil
	case c.ownSeries.Count >= burstOrders:
		return errTooManyOrders
	}
	return c.saveSeries(c.ownSeries.withOrder(now))
}
