package edge

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/mqedge/mqedge/edge/upgrade/handover/conns"
	"github.com/mqedge/mqedge/exhook"
)

// Notifications are hook calls that mqedge has acknowledged early, and queued for a provider (hook server). To keep them in order in an
// upgrade, the new process holds back its own until the old process has passed on its queue. An upstream's carrier relays its calls.
//
// The old process calls grpcPreparation and notifiers. The new process calls holdNotifications at its start, prepare before gRPC
// connections arrive, releaseNotificationsExcept after they have arrived, and addNotifications for each batch of the old queue.

// grpcPreparation returns what the next process needs before it gets gRPC connections.
func (g *generation) grpcPreparation() conns.Preparation {
	unloadCtx, cancel := context.WithTimeout(context.Background(), inFlightTimeout)
	defer cancel()
	// WorkingProviders needs time even if AwaitUnloads uses up its timeout.
	ctx, cancel := context.WithTimeout(context.Background(), inFlightTimeout+stateTimeout)
	defer cancel()
	providers := make(map[string][]string)
	for name, up := range g.upstreams {
		if up.calls != nil {
			// If the next process relayed a node's later OnProviderLoaded before this one's OnProviderUnloaded, the provider would see the
			// node as unloaded.
			up.calls.carrier.AwaitUnloads(unloadCtx)
			providers[name] = up.calls.carrier.WorkingProviders(ctx)
		}
	}
	return conns.Preparation{Hooks: g.hookStates(), Providers: providers}
}

// notifiers returns the upstreams that may have early-acknowledged notifications, by name.
func (g *generation) notifiers() map[string]conns.Notifier {
	all := make(map[string]conns.Notifier)
	for name, up := range g.upstreams {
		if up.calls != nil && up.calls.handlesHooks {
			all[name] = up.calls.carrier
		}
	}
	return all
}

// holdNotifications reports whether an upstream must hold back its notifications. If so, it adds the upstream to in.holding, which tells
// the previous process whose queues to pass on. in may be nil.
func (in *incomingHandover) holdNotifications(name string, c *calls, previousHookState json.RawMessage) bool {
	previousHandledHooks := previousHookState != nil
	if !in.awaitsConnections() || !previousHandledHooks || !c.handlesHooks {
		return false
	}
	in.holding[name] = c
	return true
}

// prepare returns when the providers that are healthy in the previous process also take calls here, or when ctx ends.
func (in *incomingHandover) prepare(ctx context.Context, p conns.Preparation) {
	in.restoreHooks(p.Hooks)
	for name, up := range in.current.Load().upstreams {
		if up.calls != nil && !up.calls.carrier.AwaitProviders(ctx, p.Providers[name]) {
			in.log.Warn("moving gRPC connections, although some servers that the previous process used are not ready in this process yet", "upstream", name)
		}
	}
}

// restoreHooks adds what the previous process has learned about hooks since this one started.
func (in *incomingHandover) restoreHooks(states map[string]json.RawMessage) {
	for name, up := range in.current.Load().upstreams {
		if state := states[name]; up.calls != nil && state != nil {
			up.calls.carrier.Restore(state)
		}
	}
}

// addNotifications queues a batch from the previous process. It refuses the batch if a reload has removed or replaced the upstream, and
// the previous process then delivers the batch itself.
func (in *incomingHandover) addNotifications(name string, batch exhook.PassedNotifications) (accepted bool) {
	c := in.holding[name]
	if c == nil {
		return false
	}
	if up := in.current.Load().upstreams[name]; up == nil || up.calls != c {
		c.stopHolding()
		return false
	}
	c.carrier.AddNotifications(batch)
	return true
}

// releaseNotificationsExcept ends the hold in the upstreams for which the previous process will send no batches.
func (in *incomingHandover) releaseNotificationsExcept(upstreamsWithBatchesToCome []string) {
	for name, c := range in.holding {
		if !slices.Contains(upstreamsWithBatchesToCome, name) {
			c.stopHolding()
			delete(in.holding, name)
		}
	}
}

// stopHolding adds an empty batch. Each batch names the clients whose notifications must keep waiting, so an empty one releases all.
func (c *calls) stopHolding() { c.carrier.AddNotifications(exhook.PassedNotifications{}) }
