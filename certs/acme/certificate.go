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
	maxPause     = 10 * time.Second // between two looks at the file, which another edge may have renewed
	busyPause    = 2 * time.Second  // while another one orders
	orderTimeout = 5 * time.Minute
)

// Peers are the other edges. If they share nothing, every claim succeeds at once.
type Peers interface {
	// Claim asks for the right to order a certificate. ok is false while another edge has it. Before it returns, certificates that other edges
	// already have were given to [Certificate.Accept]. The right ends with release, or after some minutes.
	Claim(ctx context.Context, id string) (release func(), ok bool)
	// Answer tells the other edges all current answers for the certificate.
	Answer(id string, challenges []Challenge) error
	// Series returns what any edge has last passed to ShareSeries.
	Series(id string) Series
	// ShareSeries tells the other edges about the recent orders of the certificate.
	ShareSeries(id string, s Series)
}

// Certificate is one certificate that a CA issues. Its methods may be called concurrently.
type Certificate struct {
	options Options
	id      string
	answers *Answers
	peers   Peers
	log     *slog.Logger
	look    chan struct{} // Run looks at once

	// These are only used by Run.
	watcher  *watch.Watcher
	advice   advice
	last     *bundle
	failures int // in a row
	retryAt  time.Time
	barred   time.Time // until when the CA wants to be left alone
	ordered  Series    // as of the last order of this process
	askedAt  time.Time // The time of the start, or of the last Retry.
	paused   time.Time // the end of the last pause that was logged

	mu      sync.Mutex
	current *bundle // of the file; nil: none
	status  Status
	asked   bool      // for a new attempt
	deleted time.Time // Certificates that were ordered before then must not return, because the file of one was deleted.
}

// New returns a certificate that [Certificate.Run] obtains and renews.
func New(o Options, answers *Answers, peers Peers, log *slog.Logger) *Certificate {
	c := &Certificate{options: o, id: o.ID(), answers: answers, peers: peers, log: log, look: make(chan struct{}, 1), watcher: watch.New(o.File())}
	c.status = Status{File: o.File(), Names: o.Names, Directory: o.Directory, State: Missing}
	c.askedAt = time.Now()
	return c
}

// ID identifies the certificate on all edges.
func (c *Certificate) ID() string { return c.id }

// Retry asks the CA again whether to renew, and repeats a failed order as soon as the CA and the limit on orders allow.
func (c *Certificate) Retry() {
	c.mu.Lock()
	c.asked = true
	c.mu.Unlock()
	c.wake()
}

func (c *Certificate) wake() { beat.Wake(c.look) }

// Run obtains and renews the certificate until ctx ends.
func (c *Certificate) Run(ctx context.Context) {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { c.followAnswers(ctx) })
	for {
		pause := max(c.turn(ctx), 0)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		case <-c.look:
		}
	}
}

// turn does what is due, and returns when to look again.
func (c *Certificate) turn(ctx context.Context) time.Duration {
	c.read()
	c.mu.Lock()
	current, asked := c.current, c.asked
	c.asked = false
	c.mu.Unlock()
	if current != c.last || asked {
		c.last, c.failures, c.retryAt, c.advice = current, 0, c.barred, advice{}
	}
	if asked {
		c.askedAt = time.Now()
	}
	if wait := time.Until(c.schedule(ctx, current)); wait > 0 {
		return min(wait, maxPause)
	}
	release, ok, err := lock(c.options.StateDir)
	if err != nil {
		c.failed(err, 0)
		return 0
	}
	if !ok {
		return busyPause
	}
	defer release()
	giveBack, ok := c.peers.Claim(ctx, c.id)
	if !ok {
		return busyPause
	}
	defer giveBack()
	if c.read(); c.bundle() != current || time.Now().Before(c.nextOrder(current)) {
		return 0 // another edge was faster
	}
	c.renew(ctx, current)
	return 0
}

// schedule returns when to order a certificate, and puts that time into the status. current may be nil.
func (c *Certificate) schedule(ctx context.Context, current *bundle) time.Time {
	var due time.Time
	if current != nil {
		c.askWhenToRenew(ctx, current)
		due = renewal(current.leaf, c.advice.window)
		if unwanted := c.replaceBefore(); current.ordered.Before(unwanted) {
			due = unwanted
		}
	}
	now, pauseEnds := time.Now(), c.nextOrder(current)
	if now.After(due) && now.After(c.retryAt) && now.Before(pauseEnds) && !pauseEnds.Equal(c.paused) {
		c.paused = pauseEnds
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

// renew orders a certificate and writes it. before is the one that it replaces, or nil.
func (c *Certificate) renew(ctx context.Context, before *bundle) {
	if interim := c.options.Interim(); interim != "" {
		c.log.Info("an earlier certificate stays in use until the CA has issued the new one", "names", c.options.Names, "file", interim)
	} else if before == nil {
		c.log.Warn("there is no certificate yet; clients cannot connect with TLS until the CA has issued it", "names", c.options.Names, "authority", c.options.Directory)
	}
	c.update(func(s *Status) { s.Ordering = true })
	defer c.update(func(s *Status) { s.Ordering = false })
	ordering, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	o := newOrder(c)
	made, err := o.obtain(ordering, before)
	if err == nil {
		err = c.take(made)
	}
	if ctx.Err() != nil {
		return // the process ends
	}
	if earlier := c.Status().Error; errors.Is(err, errTooManyOrders) && earlier != "" {
		err = errors.New(earlier) // It names the cause, which acmez drops when it repeats an order.
	}
	if err != nil {
		c.failed(explain(err), o.client.retryAfter())
		return
	}
	c.ordered.Failed = false
	if err := c.saveSeries(c.ordered); err != nil {
		c.log.Warn("cannot record that the certificate order succeeded", "names", c.options.Names, "error", err)
	}
	c.update(func(s *Status) { s.Orders++ })
	c.log.Info("certificate obtained", "names", c.options.Names, "expires", made.leaf.NotAfter, "file", c.options.File())
}

// failed notes an attempt that failed. The next one is not before wait, which the CA has asked for.
func (c *Certificate) failed(err error, wait time.Duration) {
	c.failures++
	c.barred = time.Now().Add(wait)
	wait = max(jittered(retryAfter(c.failures)), wait)
	c.retryAt = time.Now().Add(wait)
	wait = max(wait, time.Until(c.nextOrder(c.bundle())))
	c.update(func(s *Status) {
		s.Failures++
		s.NextTry, s.Error = time.Now().Add(wait), err.Error()
		if s.ErrorSince.IsZero() {
			s.ErrorSince = time.Now()
		}
	})
	c.log.Error("certificate not obtained; the order will be retried, and mqedge reload retries it sooner", "names", c.options.Names, "next_try", wait.Round(time.Second), "error", err)
}

// take writes a certificate to the file, from which the listeners read it.
func (c *Certificate) take(b *bundle) error {
	if err := b.check(c.options.Names, time.Now()); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := replace(c.options.File(), b.data); err != nil {
		return err
	}
	c.use(b)
	return nil
}

// use makes b the current certificate, which may be nil. c.mu is held.
func (c *Certificate) use(b *bundle) {
	c.current, c.status.State, c.status.Expires = b, Missing, time.Time{}
	if b != nil {
		c.status.State, c.status.Expires = Issued, b.leaf.NotAfter
		c.status.Error, c.status.ErrorSince, c.status.NextTry = "", time.Time{}, time.Time{}
	}
}

// read reads the file if it has changed or could not be read before. If that fails, the current certificate stays.
func (c *Certificate) read() {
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
			c.deleted = c.current.ordered.Add(time.Nanosecond)
		}
		c.use(nil)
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
	c.use(b)
	return nil
}

func (c *Certificate) bundle() *bundle {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

// SetPeerAnswers replaces the answers of other edges, for all certificates.
func (a *Answers) SetPeerAnswers(challenges []Challenge) error { return a.set("peers", challenges) }
