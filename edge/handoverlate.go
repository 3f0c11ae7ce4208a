package edge

import (
	"errors"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/proxy"
)

// lateArrivals adopts the connections that the previous process was still setting up when the upgrade was complete. Reloads and commands may
// have come since then, so it uses the generation in force.
type lateArrivals struct {
	current  *currentGeneration
	upgrades *upgrade.Tracker

	mu     sync.Mutex
	closed bool
}

func (a *lateArrivals) isOpen() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.closed
}

// accepts reports whether a connection can be adopted now.
func (a *lateArrivals) accepts(m *proxy.SavedConn) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	l, _ := a.destination(m)
	return l != nil
}

// adopt serves a connection. It takes ownership of the descriptors.
func (a *lateArrivals) adopt(m proxy.SavedConn, files []int) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	l, up := a.destination(&m)
	if l == nil {
		closeFiles(files)
		return errors.New("this process has begun to stop, or a reload has removed the listener or the upstream")
	}
	if err := l.proxy.Adopt(proxy.Adoption{Saved: m, Pool: up.pool, Sources: up.sourcePorts, Files: files, Late: true}); err != nil {
		return err
	}
	a.upgrades.ArriveLate()
	return nil
}

// close makes the previous process keep its remaining connections, because this one is closing its own.
func (a *lateArrivals) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
}

// destination returns nil twice if the connection cannot be adopted. a.mu is held.
func (a *lateArrivals) destination(m *proxy.SavedConn) (*listener, *upstream) {
	g := a.current.Load()
	l, up := g.listeners[m.Listener], g.upstreams[m.Upstream]
	if a.closed || l == nil || up == nil {
		return nil, nil
	}
	return l, up
}

func closeFiles(files []int) {
	for _, fd := range files {
		unix.Close(fd)
	}
}
