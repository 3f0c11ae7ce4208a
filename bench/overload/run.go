package overload

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/mqedge/mqedge/bench/hook"
	"github.com/mqedge/mqedge/bench/stats"
)

// Options describe a load. Logins and messages have Poisson arrivals that do not wait for responses, and each has its own client id.
type Options struct {
	Addr             string
	Logins, Messages float64       // Arrivals per second. Their sum must be positive.
	WarmUp, For      time.Duration // The result counts what begins during For, which follows WarmUp.
	Seed             uint64
	// Fleet, if it is set, is the number of devices that arrive. They retry until 90 % are accepted, or For is over. Messages must be 0.
	Fleet int
}

// Result counts what began in the measured period.
type Result struct {
	Logins      int
	Accepted    int // Logins whose device got a successful CONNACK in time.
	Complete    int // Accepted logins of which a server answered every call in time.
	UsefulCalls int // Calls of accepted logins that a server answered in time.

	Messages, AnsweredMessages int

	P50, P99 time.Duration // Duration of accepted logins.
	LateP99  time.Duration // Delay of arrivals by the generator.

	FleetTook time.Duration // The time until 90 % of Options.Fleet were accepted, or else Options.For.
}

// tally collects a Result from concurrent logins and messages.
type tally struct {
	took, late stats.Histogram

	mu     sync.Mutex
	counts Result
}

// Run connects, calls OnProviderLoaded and applies the load. The load continues until everything that counts has ended or is too late, so
// that the last logins do not find idle servers.
func Run(ctx context.Context, opts Options) (Result, error) {
	transport := &http.Transport{Protocols: new(http.Protocols), DisableCompression: true}
	transport.Protocols.SetUnencryptedHTTP2(true)
	n := &node{addr: opts.Addr}
	var conns []*http.ClientConn
	for range poolSize {
		conn, err := transport.NewClientConn(ctx, "http", opts.Addr)
		if err != nil {
			return Result{}, err
		}
		defer conn.Close()
		conns, n.conns = append(conns, conn), append(n.conns, conn)
	}
	result, err := run(ctx, n, opts)
	for _, conn := range conns {
		if lost := conn.Err(); lost != nil { // EMQX would reconnect, so the result would be too low.
			return Result{}, fmt.Errorf("a connection to the proxy was lost: %w", lost)
		}
	}
	return result, err
}

func run(ctx context.Context, n *node, opts Options) (Result, error) {
	calls, cancel := context.WithCancel(ctx)
	defer n.streams.Wait()
	defer cancel()
	if err := n.load(calls); err != nil {
		return Result{}, err
	}
	if opts.Fleet > 0 {
		return runFleet(calls, n, opts), ctx.Err()
	}
	var (
		measured, ignored tally
		counted, others   sync.WaitGroup
	)
	for a := range opts.arrivals(calls, 0, opts.WarmUp) {
		others.Go(ignored.job(calls, n, a))
	}
	for a := range opts.arrivals(calls, 1, opts.For) {
		counted.Go(measured.job(calls, n, a))
	}
	others.Go(func() {
		counted.Wait()
		cancel()
	})
	for a := range opts.arrivals(calls, 2, connectTimeout) {
		others.Go(ignored.job(calls, n, a))
	}
	cancel()
	others.Wait()
	return measured.result(), ctx.Err()
}

// job returns a function that makes the calls of an arrival and counts the outcome.
func (t *tally) job(ctx context.Context, n *node, a arrival) func() {
	t.late.Record(a.late)
	if a.isLogin {
		return func() { t.login(ctx, n, a.device) }
	}
	return func() { t.publish(ctx, n, a.device) }
}

// login reports whether the device is accepted.
func (t *tally) login(ctx context.Context, n *node, device int) bool {
	began := time.Now()
	accepted, answered := n.login(ctx, device)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Logins++
	if !accepted || ctx.Err() != nil { // The end of the run cuts calls short.
		return false
	}
	t.took.Record(time.Since(began))
	t.counts.Accepted++
	t.counts.UsefulCalls += answered
	if answered == LoginCalls {
		t.counts.Complete++
	}
	return true
}

func (t *tally) accepted() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts.Accepted
}

func (t *tally) publish(ctx context.Context, n *node, device int) {
	served := n.served(ctx, device, hook.Publish, hook.PublishRequest(hook.ClientID(device)))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Messages++
	if served {
		t.counts.AnsweredMessages++
	}
}

// result must be called after all jobs have ended.
func (t *tally) result() Result {
	r := t.counts
	r.P50, r.P99, r.LateP99 = t.took.Quantile(0.5), t.took.Quantile(0.99), t.late.Quantile(0.99)
	return r
}
