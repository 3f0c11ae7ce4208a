package edge

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade"
)

// lifecycle lets one start, reload, upgrade or shutdown at a time change the components, and refuses changes that come too late. A function
// that gets the set of components from it may use that and the inherited sockets until it returns.
type lifecycle struct {
	upgrades *upgrade.Tracker
	draining atomic.Bool
	ending   sync.Mutex // It is taken before mu: when a drain begins, and while an upgrade replaces this process.

	mu         sync.Mutex
	components *component.Set

	living    context.Context // It ends when everything is closed.
	end       context.CancelFunc
	lingering sync.WaitGroup
}

func newLifecycle(components *component.Set, upgrades *upgrade.Tracker) *lifecycle {
	l := &lifecycle{components: components, upgrades: upgrades}
	l.living, l.end = context.WithCancel(context.Background())
	return l
}

// exclusively waits for a change in progress, and calls f.
func (l *lifecycle) exclusively(f func(*component.Set)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.components)
}

// unlessDraining calls f exclusively, or returns errDraining. It does not wait for the end of a shutdown, which holds the lock.
func (l *lifecycle) unlessDraining(f func(*component.Set) error) error {
	err := errDraining
	if !l.draining.Load() {
		l.exclusively(func(components *component.Set) {
			if !l.draining.Load() {
				err = f(components)
			}
		})
	}
	return err
}

// configure calls f exclusively, or returns why the configuration must not change now: errDraining or errUpgrading.
func (l *lifecycle) configure(f func(*component.Set) error) error {
	return l.unlessDraining(func(components *component.Set) error {
		if l.upgrades.Frozen() {
			return errUpgrading
		}
		return f(components)
	})
}

// handOver calls f, which replaces this process, or returns errDraining. No drain begins until f has returned.
func (l *lifecycle) handOver(f func(context.Context) error) error {
	l.ending.Lock()
	defer l.ending.Unlock()
	if l.draining.Load() {
		return errDraining
	}
	return f(l.living)
}

// drain ends reloads and upgrades, and calls f exclusively. An upgrade has either replaced this process by then, or it fails.
func (l *lifecycle) drain(f func(*component.Set)) {
	l.ending.Lock()
	l.draining.Store(true)
	l.ending.Unlock()
	l.exclusively(f)
}

// close calls f exclusively without waiting for an upgrade, stops all components, and waits for the functions that linger.
func (l *lifecycle) close(f func(*component.Set)) {
	l.draining.Store(true)
	l.exclusively(func(components *component.Set) {
		f(components)
		l.end()
		components.Close()
	})
	l.lingering.Wait()
}

// closing reports whether [lifecycle.close] has begun to stop the components.
func (l *lifecycle) closing() bool { return l.living.Err() != nil }

// linger runs f in the background. Its context ends when the process is closed.
func (l *lifecycle) linger(f func(context.Context)) { l.lingering.Go(func() { f(l.living) }) }
