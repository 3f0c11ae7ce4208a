package acme

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/mqedge/mqedge/certs/filestate"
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
}

// Certificate is one certificate that an authority issues. Its methods may be called concurrently.
type Certificate struct {
	options Options
	id      string
	answers *Answers
	peers   Peers
	log     *slog.Logger
	look    chan struct{} // Run looks at once

	// These are only used by Run.
	seen     filestate.State
	advice   advice
	last     *bundle
	failures int // in a row
	retryAt  time.Time
	barred   time.Time // until when the authority wants to be left alone

	mu      sync.Mutex
	current *bundle // of the file; nil: none
	status  Status
	asked   bool // for a new attempt
}

// New returns a certificate that [Certificate.Run] obtains and renews.
func New(o Options, answers *Answers, peers Peers, log *slog.Logger) *Certificate {
	c := &Certificate{options: o, id: o.ID(), answers: answers, peers: peers, log: log, look: make(chan struct{}, 1)}
	c.status = Status{File: o.File(), Names: o.Names, Directory: o.Directory, State: Missing}
	return c
}

// ID identifies the certificate on all edges.
func (c *Certificate) ID() string { return c.id }

// Retry asks the authority again whether to renew, and repeats a failed order, at once unless the authority has said when.
func (c *Certificate) Retry() {
	c.mu.Lock()
	c.asked = true
	c.mu.Unlock()
	c.wake()
}

func (c *Certificate) wake() {
	select {
	case c.look <- struct{}{}:
	default:
	}
}

// Run obtains and renews the certificate until ctx ends.
func (c *Certificate) Run(ctx context.Context) {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { c.followAnswers(ctx) })
	for {
		pause := time.NewTimer(max(c.turn(ctx), 0))
		select {
		case <-ctx.Done():
			pause.Stop()
			return
		case <-pause.C:
		case <-c.look:
			pause.Stop()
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
	var due time.Time
	if current != nil {
		c.askWhenToRenew(ctx, current)
		due = renewal(current.leaf, c.advice.window)
	}
	c.update(func(s *Status) { s.RenewAt = due })
	now := time.Now()
	if wait := max(due.Sub(now), c.retryAt.Sub(now)); wait > 0 {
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
	if c.read(); c.bundle() != current {
		return 0 // another edge was faster
	}
	c.renew(ctx, current)
	return 0
}

// renew orders a certificate and writes it. before is the one that it replaces, or nil.
func (c *Certificate) renew(ctx context.Context, before *bundle) {
	if interim := c.options.Interim(); interim != "" {
		c.log.Info("an earlier certificate stays in use until the authority has issued the new one", "names", c.options.Names, "file", interim)
	} else if before == nil {
		c.log.Warn("there is no certificate yet, and clients cannot connect with TLS until the authority has issued it", "names", c.options.Names, "authority", c.options.Directory)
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
	if err != nil {
		c.failed(explain(err), o.client.retryAfter())
		return
	}
	c.update(func(s *Status) { s.Orders++ })
	c.log.Info("certificate obtained", "names", c.options.Names, "expires", made.leaf.NotAfter, "file", c.options.File())
}

// failed notes an attempt that failed. The next one is not before wait, which the authority has asked for.
func (c *Certificate) failed(err error, wait time.Duration) {
	c.failures++
	c.barred = time.Now().Add(wait)
	wait = max(jittered(retryAfter(c.failures)), wait)
	c.retryAt = time.Now().Add(wait)
	c.update(func(s *Status) {
		s.Failures++
		s.NextTry, s.Error = c.retryAt, err.Error()
		if s.ErrorSince.IsZero() {
			s.ErrorSince = time.Now()
		}
	})
	c.log.Error("certificate not obtained; mqedge reload repeats it at once", "names", c.options.Names, "next_try", wait.Round(time.Second), "error", err)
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

// read reads the file if it has changed.
func (c *Certificate) read() {
	now := filestate.Of(c.options.File())
	if c.seen != nil && now.Same(c.seen) {
		return
	}
	c.seen = now
	data, err := os.ReadFile(c.options.File())
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		if !os.IsNotExist(err) {
			c.log.Error("certificate cannot be read", "error", err)
		}
		c.use(nil)
		return
	}
	if c.current != nil && string(c.current.data) == string(data) {
		return
	}
	b, err := parseBundle(data)
	if err != nil {
		c.log.Error("certificate cannot be used, a new one is ordered", "file", c.options.File(), "error", err)
	}
	c.use(b)
}

func (c *Certificate) bundle() *bundle {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

// Data returns the certificate with its private key, as it is to be given to other edges, and when it expires. It is nil if there is none.
func (c *Certificate) Data() (data []byte, expires time.Time) {
	if b := c.bundle(); b != nil {
		return b.data, b.leaf.NotAfter
	}
	return nil, time.Time{}
}

// Accept uses a certificate of another edge if it expires later than the own one.
func (c *Certificate) Accept(data []byte) error {
	b, err := parseBundle(data)
	if err != nil {
		return err
	}
	if before := c.bundle(); before != nil && !b.leaf.NotAfter.After(before.leaf.NotAfter) {
		return nil
	}
	if err := os.MkdirAll(c.options.StateDir, 0o700); err != nil {
		return unwritable(c.options.StateDir, err)
	}
	if err := c.take(b); err != nil {
		return err
	}
	c.log.Info("certificate received from another edge", "names", c.options.Names, "expires", b.leaf.NotAfter)
	c.wake()
	return nil
}

// SetPeerAnswers replaces the answers of other edges, for all certificates.
func (a *Answers) SetPeerAnswers(challenges []Challenge) error { return a.set("peers", challenges) }
