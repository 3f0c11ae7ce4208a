package overload

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	workers = 10
	minWork = 20 * time.Millisecond
	maxWork = 200 * time.Millisecond
)

// ServerCapacity is the number of calls that one server completes in a second, on average.
const ServerCapacity = workers * float64(time.Second) / float64((minWork+maxWork)/2)

// pool is the thread pool of one server.
type pool struct {
	busy    chan struct{} // It has an element for each busy worker. Go serves blocked senders in order, so they form the queue.
	resumes atomic.Pointer[time.Time]
}

func newPool() *pool { return &pool{busy: make(chan struct{}, workers)} }

// work waits for a worker and occupies it for d. A call whose context ends in the queue costs nothing. A call that has begun keeps its
// worker, because a thread cannot be interrupted.
func (p *pool) work(ctx context.Context, d time.Duration) error {
	select {
	case p.busy <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	time.Sleep(d)
	if resumes := p.resumes.Load(); resumes != nil {
		time.Sleep(time.Until(*resumes))
	}
	<-p.busy
	return ctx.Err()
}

// pause lets no worker finish its call for d.
func (p *pool) pause(d time.Duration) { p.resumes.Store(new(time.Now().Add(d))) }

func randomWork() time.Duration { return minWork + rand.N(maxWork-minWork) }
