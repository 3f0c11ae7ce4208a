package gossip

import (
	"context"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// Endpoints returns the current endpoints of a service, ordered by address, including those that left within the last minute. Do not change
// them.
func (n *Node) Endpoints(service string) []Endpoint {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.views.forService(service, time.Now()).current
}

// Watch calls update with the endpoints of a service, at once and after every change, until ctx ends. Calls do not overlap. It may be called
// before Run.
func (n *Node) Watch(ctx context.Context, service string, update func([]Endpoint)) {
	changed, stop := n.views.watchers.add(service)
	defer stop()
	for {
		update(n.Endpoints(service))
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// Failed reports that the edge cannot use an endpoint. If all its announcers are dead ([Suspected]), it is removed, provided that a live
// member announces another endpoint of the service. Otherwise it stays, and the pool's own health checks decide about it.
func (n *Node) Failed(service, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.views.updateSuspect(service, addr, func(h *history) { h.failed, h.workedAt = true, time.Time{} })
}

// Works reports that the edge can use an endpoint. If it is suspected, it stays for another [Options].SuspectLimit.
func (n *Node) Works(service, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.views.updateSuspect(service, addr, func(h *history) {
		h.failed, h.workedAt = false, time.Now()
		n.catalog.renewStoppedSets(h.last.Announced, h.workedAt)
	})
}

// watchers notifies goroutines that wait for a name to change.
type watchers struct {
	mu      sync.Mutex
	waiting map[string]map[chan struct{}]bool
}

// add returns a channel that is signalled after changes, until stop is called.
func (w *watchers) add(name string) (changed <-chan struct{}, stop func()) {
	c := make(chan struct{}, 1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting == nil {
		w.waiting = make(map[string]map[chan struct{}]bool)
	}
	if w.waiting[name] == nil {
		w.waiting[name] = make(map[chan struct{}]bool)
	}
	w.waiting[name][c] = true
	return c, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.waiting[name], c)
		if len(w.waiting[name]) == 0 {
			delete(w.waiting, name)
		}
	}
}

func (w *watchers) any(name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.waiting[name]) > 0
}

func (w *watchers) notify(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.waiting[name] {
		beat.Wake(c)
	}
}
