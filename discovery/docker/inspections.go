package docker

import (
	"context"
	"sync"
)

const maxInspections = 8

// inspection is the result of inspecting a container.
type inspection struct {
	id           string
	details      details
	networkOwner *details // The container whose network it shares, if any.
	err          error
}

// inspections runs inspections concurrently, so that one that hangs does not delay the others. That may happen while a container is stopped
// or removed. Only done may be used by several goroutines.
type inspections struct {
	done chan inspection

	ctx      context.Context
	inspect  func(context.Context, string) inspection
	running  int
	queue    []string
	outdated map[string]bool // Has a key for each queued or running inspection. True if its container has changed since it began.
	all      sync.WaitGroup
}

func newInspections(ctx context.Context, inspect func(context.Context, string) inspection) *inspections {
	return &inspections{done: make(chan inspection), ctx: ctx, inspect: inspect, outdated: make(map[string]bool)}
}

// start queues an inspection. If one is already running for the container, it is repeated afterwards, because its result may be outdated.
func (l *inspections) start(id string) {
	if _, inProgress := l.outdated[id]; inProgress {
		l.outdated[id] = true
		return
	}
	l.outdated[id] = false
	l.queue = append(l.queue, id)
	l.startQueued()
}

func (l *inspections) startQueued() {
	for l.running < maxInspections && len(l.queue) > 0 {
		id := l.queue[0]
		l.queue = l.queue[1:]
		l.outdated[id] = false
		l.running++
		l.all.Go(func() {
			r := l.inspect(l.ctx, id)
			select {
			case l.done <- r:
			case <-l.ctx.Done():
			}
		})
	}
}

// finish must be called with each result from done. It returns false if the result is outdated and the inspection is repeated.
func (l *inspections) finish(r inspection) bool {
	l.running--
	wasOutdated := l.outdated[r.id]
	delete(l.outdated, r.id)
	if wasOutdated {
		l.start(r.id)
	}
	l.startQueued()
	return !wasOutdated
}

func (l *inspections) idle() bool { return len(l.outdated) == 0 }

// wait must be called after ctx has ended.
func (l *inspections) wait() { l.all.Wait() }
