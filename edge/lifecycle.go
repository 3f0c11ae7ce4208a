package edge

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade"
)

// lifecycle ensures that only one start, reload, upgrade or shutdown at a time changes the components. It also refuses changes that come
// too late, such as a reload after a shutdown has begun.
//
// Its methods pass the set of components to a callback while they hold the lock. The callback may use that set and
// residents.inheritedSockets, but only until it returns.
type lifecycle struct {
	upgrades *upgrade.Tracker
	draining atomic.Bool
	// handoverMu keeps a drain from beginning in the middle of a handover. It is held while drain sets draining, and throughout handOver.
	// To avoid a deadlock, lock handoverMu before mu.
	handoverMu sync.Mutex

	mu         sync.Mutex // It guards components and the inherited sockets.
	components *component.Set

	ctx        context.Context // It ends when close begins to stop the components.
	cancel     context.CancelFunc
	background sync.WaitGroup // The goroutines of goUntilClose.
}

func newLifecycle(components *component.Set, upgrades *upgrade.Tracker) *lifecycle {
	l := &lifecycle{components: components, upgrades: upgrades}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// exclusively waits until no other change is in progress, and then calls f with the lock held.
func (l *lifecycle) exclusively(f func(*component.Set)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.components)
}

// unlessDraining calls f exclusively, or returns errDraining if a shutdown has begun. It checks draining twice. The first check avoids
// waiting for the lock, which a shutdown holds throughout its drain. The second check catches a shutdown that began during the wait.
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

// configure calls f exclusively to change the configuration. It returns errDraining instead during a shutdown, and errUpgrading once an
// upgrade has saved the state, because the new process would not get the change.
func (l *lifecycle) configure(f func(*component.Set) error) error {
	return l.unlessDraining(func(components *component.Set) error {
		if l.upgrades.Frozen() {
			return errUpgrading
		}
		return f(components)
	})
}

// handOver calls f, which passes the work of this process to a new process. It returns errDraining instead if a shutdown has begun. No
// drain can begin until f has returned.
func (l *lifecycle) handOver(f func(context.Context) error) error {
	l.handoverMu.Lock()
	defer l.handoverMu.Unlock()
	if l.draining.Load() {
		return errDraining
	}
	return f(l.ctx)
}

// drain refuses all further reloads and upgrades, and then calls f exclusively. If an upgrade is in the middle of its handover, drain waits
// for the handover to end. An upgrade that has not reached its handover fails.
func (l *lifecycle) drain(f func(*component.Set)) {
	l.handoverMu.Lock()
	l.draining.Store(true)
	l.handoverMu.Unlock()
	l.exclusively(f)
}

// close calls f exclusively, stops all components, and waits for the goroutines of [lifecycle.goUntilClose]. Unlike drain, close does not
// wait for a handover to end.
func (l *lifecycle) close(f func(*component.Set)) {
	l.draining.Store(true)
	l.exclusively(func(components *component.Set) {
		f(components)
		l.cancel()
		components.Close()
	})
	l.background.Wait()
}

// closing reports whether [lifecycle.close] has begun to stop the components.
func (l *lifecycle) closing() bool { return l.ctx.Err() != nil }

// goUntilClose runs f in a goroutine. [lifecycle.close] ends the context of f, and waits until f returns.
func (l *lifecycle) goUntilClose(f func(context.Context)) { l.background.Go(func() { f(l.ctx) }) }
