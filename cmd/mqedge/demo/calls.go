package demo

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/standin/hooks"
)

// callTracker counts the hook calls (ExHook requests) of all brokers. It ignores the outcomes for clients that the demo's user connects.
type callTracker struct {
	mu       sync.Mutex
	inFlight int
	all      callStats
	window   callStats // The calls since startWindow.
	latency  latencies
}

// callStats counts outcomes of calls. A call that was interrupted because its broker was killed is neither answered nor
// lost.
type callStats struct {
	answered, interrupted, lost int

	answeredByEdge int           // The answered calls that got IGNORE, which the demo's hook servers never send.
	slowest        time.Duration // Lost calls count too.
	firstError     string
}

func newCallTracker() *callTracker { return &callTracker{latency: latencies{limit: 1000}} }

func (c *callTracker) began() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight++
}

func (c *callTracker) ended(r hooks.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight--
	isDemoClient := r.Client == "" || isDevice(r.Client) || slices.Contains(meterIDs(), r.Client)
	if !isDemoClient {
		return
	}
	c.all.add(r)
	c.window.add(r)
	if !errors.Is(r.Err, hooks.ErrClosed) {
		c.latency.add(r.Took)
	}
}

func (s *callStats) add(r hooks.Result) {
	switch {
	case errors.Is(r.Err, hooks.ErrClosed):
		s.interrupted++
		return
	case r.Err != nil:
		s.lost++
		if s.firstError == "" {
			s.firstError = fmt.Sprintf("%s: %v", r.Method, r.Err)
		}
	default:
		s.answered++
	}
	if r.Ignored {
		s.answeredByEdge++
	}
	s.slowest = max(s.slowest, r.Took)
}

func (c *callTracker) startWindow() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.window = callStats{}
}

func (c *callTracker) windowStats() callStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.window
}

// total returns the counts of all calls that have ended, and recent latencies.
func (c *callTracker) total() (stats callStats, p50, p99 time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.all, c.latency.quantile(0.5), c.latency.quantile(0.99)
}

func (c *callTracker) pending() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inFlight
}

func (s callStats) String() string {
	text := fmt.Sprintf("%s calls, %d lost, the slowest took %s", numtext.Grouped(s.answered+s.lost), s.lost, brief(s.slowest))
	if s.answeredByEdge > 0 {
		text += fmt.Sprintf(", %d answered by the edge in place of a hook server", s.answeredByEdge)
	}
	if s.firstError != "" {
		text += "; the first lost call was " + s.firstError
	}
	return text
}
