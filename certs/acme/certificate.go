package acme

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/watch"
)

const (
	maxCheckInterval = 10 * time.Second // Between two checks of the file, which another edge may have renewed.
	busyInterval     = 2 * time.Second  // Between two attempts while another order is in progress.
	orderTimeout     = 5 * time.Minute
)

// Peers coordinates certificate orders with the other edges (mqedge processes), by gossip. Without gossip, every claim succeeds at once.
type Peers interface {
	// Claim asks for the exclusive right to order a certificate. ok is false while another edge has it. Claim first passes the other edges'
	// certificates to [Certificate.Accept]. The right ends with release, or after some minutes.
	Claim(ctx context.Context, id string) (release func(), ok bool)
	// Answer publishes the certificate's pending challenges, so that any edge can respond to the CA. A [Challenge] includes its answer.
	Answer(id string, challenges []Challenge) error
	// Series returns the history of recent orders that the edges share. It determines the pause between orders.
	Series(id string) Series
	// ShareSeries sends that history to the other edges.
	ShareSeries(id string, s Series)
}

// Certificate keeps one certificate's file up to date by ordering from an ACME CA. Its methods may be called concurrently.
type Certificate struct {
	options Options
	id      string
	answers *Answers
	peers   Peers
	log     *slog.Logger
	wakeup  chan struct{} // Makes Run take its next step at once.

	// These are only used by Run.
	watcher            *watch.Watcher
	advice             advice    // When the CA suggests renewing.
	lastSeen           *bundle   // The current certificate at the previous step.
	failures           int       // Consecutive failed attempts.
	retryAt            time.Time // The end of the backoff after a failure.
	caRetryAt          time.Time // The end of the CA's Retry-After.
	ownSeries          Series    // The recent orders, as this process last saved them.
	retryRequestedAt   time.Time // The time of New or the last Retry. It shortens the pause after an earlier failed order.
	loggedPostponement time.Time // When the last logged postponement ends.

	mu             sync.Mutex
	current        *bundle // The key and chain in the file, or nil.
	status         Status
	retryRequested bool      // Set by Retry.
	deletedCutoff  time.Time // Set when the file is deleted, so that peers cannot restore a certificate ordered before this time.
}

// New returns a certificate that [Certificate.Run] obtains and renews.
func New(o Options, answers *Answers, peers Peers, log *slog.Logger) *Certificate {
	c := &Certificate{options: o, id: o.ID(), answers: answers, peers: peers, log: log, wakeup: make(chan struct{}, 1), watcher: watch.New(o.File())}
	c.status = Status{File: o.File(), Names: o.Names, Directory: o.Directory, State: Missing}
	c.retryRequestedAt = time.Now()
	return c
}

// ID identifies the certificate on all edges.
func (c *Certificate) ID() string { return c.id }

// Retry is called on a reload. It polls the CA's renewal advice again, and repeats a failed order as soon as the rate limits allow.
func (c *Certificate) Retry() {
	c.mu.Lock()
	c.retryRequested = true
	c.mu.Unlock()
	c.wake()
}

func (c *Certificate) wake() { beat.Wake(c.wakeup) }

// Run obtains and renews the certificate until ctx ends.
func (c *Certificate) Run(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { c.watchChallengeFile(ctx) })
	for {
		wait := max(c.step(ctx), 0)
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		case <-c.wakeup:
		}
	}
}

// step orders a certificate if that is due, and returns how long to wait before the next step.
func (c *Certificate) step(ctx context.Context) time.Duration {
	c.refresh()
	c.mu.Lock()
	current, retryRequested := c.current, c.retryRequested
	c.retryRequested = false
	c.mu.Unlock()
	if current != c.lastSeen || retryRequested { // Reset the backoff, but still obey the CA's Retry-After.
		c.lastSeen, c.failures, c.retryAt, c.advice = current, 0, c.caRetryAt, advice{}
	}
	if retryRequested {
		c.retryRequestedAt = time.Now()
	}
	if wait := time.Until(c.schedule(ctx, current)); wait > 0 {
		return min(wait, maxCheckInterval)
	}
	// The lock excludes the edges with the same state directory, and the claim excludes the edges in gossip.
	unlock, ok, err := lock(c.options.StateDir)
	if err != nil {
		c.recordFailure(err, 0)
		return 0
	}
	if !ok {
		return busyInterval
	}
	defer unlock()
	releaseClaim, ok := c.peers.Claim(ctx, c.id)
	if !ok {
		return busyInterval
	}
	defer releaseClaim()
	if c.refresh(); c.bundle() != current || time.Now().Before(c.orderPauseEnd(current)) {
		return 0 // Another edge has ordered in the meantime.
	}
	c.renew(ctx, current)
	return 0
}

// schedule returns when to order a certificate: once the renewal is due, and both the backoff and the pause between orders (see [Series])
// have ended. It also updates the status. current may be nil.
func (c *Certificate) schedule(ctx context.Context, current *bundle) time.Time {
	var due time.Time
	if current != nil {
		c.askWhenToRenew(ctx, current)
		due = renewal(current.leaf, c.advice.window)
		if cutoff := c.replacementCutoff(); current.ordered.Before(cutoff) {
			due = cutoff // An operator has touched replaceFile, or deleted the certificate's file.
		}
	}
	now, pauseEnds := time.Now(), c.orderPauseEnd(current)
	postponed := now.After(due) && now.After(c.retryAt) && now.Before(pauseEnds)
	if postponed && !pauseEnds.Equal(c.loggedPostponement) {
		c.loggedPostponement = pauseEnds
		c.log.Warn("certificate order postponed, because several orders were placed recently", "names", c.options.Names, "next_try", pauseEnds.Sub(now).Round(time.Second))
	}
	at := slices.MaxFunc([]time.Time{due, c.retryAt, pauseEnds}, time.Time.Compare)
	c.update(func(s *Status) {
		if s.RenewAt = due; s.Error != "" {
			s.NextTry = at
		}
	})
	return at
}

// renew orders a certificate and writes it. previous is the certificate that it replaces, or nil.
func (c *Certificate) renew(ctx context.Context, previous *bundle) {
	if interim := c.options.Interim(); interim != "" {
		c.log.Info("an earlier certificate stays in use until the CA has issued the new one", "names", c.options.Names, "file", interim)
	} else if previous == nil {
		c.log.Warn("there is no certificate yet; clients cannot connect with TLS until the CA has issued it", "names", c.options.Names, "authority", c.options.Directory)
	}
	c.update(func(s *Status) { s.Ordering = true })
	defer c.update(func(s *Status) { s.Ordering = false })
	orderCtx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	o := newOrder(c)
	issued, err := o.obtain(orderCtx, previous)
	if err == nil {
		err = c.install(issued)
	}
	if ctx.Err() != nil {
		return // the process ends
	}
	if earlier := c.Status().Error; errors.Is(err, errTooManyOrders) && earlier != "" {
		err = errors.New(earlier) // Repeats of a failed order have hit mqedge's own limit, which hides the real cause.
	}
	if err != nil {
		c.recordFailure(explain(err), o.client.retryAfter())
		return
	}
	c.ownSeries.Failed = false // The latest order has succeeded.
	if err := c.saveSeries(c.ownSeries); err != nil {
		c.log.Warn("cannot record that the certificate order succeeded", "names", c.options.Names, "error", err)
	}
	c.update(func(s *Status) { s.Orders++ })
	c.log.Info("certificate obtained", "names", c.options.Names, "expires", issued.leaf.NotAfter, "file", c.options.File())
}

// recordFailure logs a failed attempt, and schedules the retry. retryAfter is the CA's Retry-After, or 0.
func (c *Certificate) recordFailure(err error, retryAfter time.Duration) {
	c.failures++
	c.caRetryAt = time.Now().Add(retryAfter)
	wait := max(jittered(retryDelay(c.failures)), retryAfter)
	c.retryAt = time.Now().Add(wait)
	wait = max(wait, time.Until(c.orderPauseEnd(c.bundle())))
	c.update(func(s *Status) {
		s.Failures++
		s.NextTry, s.Error = time.Now().Add(wait), err.Error()
		if s.ErrorSince.IsZero() {
			s.ErrorSince = time.Now()
		}
	})
	c.log.Error("certificate not obtained; the order will be retried, and mqedge reload retries it sooner", "names", c.options.Names, "next_try", wait.Round(time.Second), "error", err)
}

// install writes a certificate to the file, from which the listeners read it.
func (c *Certificate) install(b *bundle) error {
	if err := b.check(c.options.Names, time.Now()); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := writeAtomically(c.options.File(), b.data); err != nil {
		return err
	}
	c.setCurrent(b)
	return nil
}

// setCurrent sets the current certificate and its status. b may be nil. c.mu must be held.
func (c *Certificate) setCurrent(b *bundle) {
	c.current, c.status.State, c.status.Expires = b, Missing, time.Time{}
	if b != nil {
		c.status.State, c.status.Expires = Issued, b.leaf.NotAfter
		c.status.Error, c.status.ErrorSince, c.status.NextTry = "", time.Time{}, time.Time{}
	}
}

// refresh reads the file if it has changed or could not be read before. If that fails, the current certificate stays.
func (c *Certificate) refresh() {
	if err := c.watcher.Refresh(c.load); err != nil {
		c.log.Error("certificate cannot be read", "error", err)
	}
}

func (c *Certificate) load() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	data, err := os.ReadFile(c.options.File())
	switch {
	case os.IsNotExist(err):
		if c.current != nil {
			c.deletedCutoff = c.current.ordered.Add(time.Nanosecond)
		}
		c.setCurrent(nil)
		return nil
	case err != nil:
		return err
	case c.current != nil && string(c.current.data) == string(data):
		return nil
	}
	b, err := parseBundle(data)
	if err != nil {
		c.log.Error("certificate cannot be used; ordering a new one", "file", c.options.File(), "error", err)
	}
	c.setCurrent(b)
	return nil
}

func (c *Certificate) bundle() *bundle {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

// SetPeerAnswers replaces the challenges received from other edges, for all certificates.
func (a *Answers) SetPeerAnswers(challenges []Challenge) error { return a.set(peerSource, challenges) }
