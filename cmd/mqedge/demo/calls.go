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

// calls counts the hook calls of all brokers, except those for a visitor's clients.
type calls struct {
	mu       sync.Mutex
	underWay int
	all      account
	window   account // since mark
	latency  latencies
}

// account counts outcomes of calls. A call that was interrupted because its broker was killed is neither answered nor
// lost.
type account struct {
	answered, cutOff, lost int

	inPlace int           // of those answered: by the edge instead of a hook server
	slowest time.Duration // including lost ones
	why     string        // the first one was lost
}

func newCalls() *calls { return &calls{latency: latencies{limit: 1000}} }

func (c *calls) began() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.underWay++
}

func (c *calls) ended(r hooks.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.underWay--
	isOwn := r.Client == "" || isDevice(r.Client) || slices.Contains(meterIDs(), r.Client)
	if !isOwn {
		return
	}
	c.all.add(r)
	c.window.add(r)
	if !errors.Is(r.Err, hooks.ErrClosed) {
		c.latency.add(r.Took)
	}
}

func (a *account) add(r hooks.Result) {
	switch {
	case errors.Is(r.Err, hooks.ErrClosed):
		a.cutOff++
		return
	case r.Err != nil:
		a.lost++
		if a.why == "" {
			a.why = fmt.Sprintf("%s: %v", r.Method, r.Err)
		}
	default:
		a.answered++
	}
	if r.Ignored {
		a.inPlace++
	}
	a.slowest = max(a.slowest, r.Took)
}

// mark starts a new window.
func (c *calls) mark() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.window = account{}
}

func (c *calls) sinceMark() account {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.window
}

// total returns all calls that have ended, and recent latencies.
func (c *calls) total() (a account, p50, p99 time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.all, c.latency.quantile(0.5), c.latency.quantile(0.99)
}

func (c *calls) pending() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.underWay
}

// String describes the account.
func (a account) String() string {
	text := fmt.Sprintf("%s calls, %d lost, the slowest took %s", numtext.Grouped(a.answered+a.lost), a.lost, brief(a.slowest))
	if a.inPlace > 0 {
		text += fmt.Sprintf(", %d answered by the edge in place of a hook server", a.inPlace)
	}
	if a.why != "" {
		text += "; the first lost call was " + a.why
	}
	return text
}
