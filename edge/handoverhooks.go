package edge

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/mqedge/mqedge/edge/upgrade/handover/conns"
	"github.com/mqedge/mqedge/exhook"
)

// preparation returns what the next process needs before it gets gRPC connections.
func (g *generation) preparation() conns.Preparation {
	unloading, cancel := context.WithTimeout(context.Background(), settleWithin)
	defer cancel()
	ctx, cancel := context.WithTimeout(context.Background(), settleWithin+stateTimeout)
	defer cancel()
	providers := make(map[string][]string)
	for name, up := range g.upstreams {
		if up.calls != nil {
			up.calls.carrier.AwaitUnloads(unloading)
			providers[name] = up.calls.carrier.WorkingProviders(ctx)
		}
	}
	return conns.Preparation{Hooks: g.hookStates(), Providers: providers}
}

// notifiers returns the upstreams that may have early-acknowledged notifications, by name.
func (g *generation) notifiers() map[string]conns.Notifier {
	all := make(map[string]conns.Notifier)
	for name, up := range g.upstreams {
		if up.calls != nil && up.calls.aware {
			all[name] = up.calls.carrier
		}
	}
	return all
}

// holdNotifications reports whether an upstream with the state of the previous process must wait for that one's notifications.
// If so, the upstream is offered to it. in may be nil.
func (in *incomingHandover) holdNotifications(name string, c *calls, inherited json.RawMessage) bool {
	if !in.awaitsConnections() || inherited == nil || !c.aware {
		return false
	}
	in.holding[name] = c
	return true
}

// prepare returns when the providers that work for the previous process also take calls here, or when ctx ends.
func (in *incomingHandover) prepare(ctx context.Context, p conns.Preparation) {
	in.restoreHooks(p.Hooks)
	for name, up := range in.current.Load().upstreams {
		if up.calls != nil && !up.calls.carrier.AwaitProviders(ctx, p.Providers[name]) {
			in.log.Warn("moving gRPC connections, although some hook servers that the previous process used are not ready in this process yet", "upstream", name)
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

// addNotifications returns false if a reload has removed or replaced the upstream.
func (in *incomingHandover) addNotifications(name string, batch exhook.PassedNotifications) bool {
	c := in.holding[name]
	if c == nil {
		return false
	}
	if up := in.current.Load().upstreams[name]; up == nil || up.calls != c {
		c.carrier.AddNotifications(exhook.PassedNotifications{})
		return false
	}
	c.carrier.AddNotifications(batch)
	return true
}

// releaseNotifications ends the wait for the previous process, except in the upstreams whose notifications it will pass on.
func (in *incomingHandover) releaseNotifications(except []string) {
	for name, c := range in.holding {
		if !slices.Contains(except, name) {
			c.carrier.AddNotifications(exhook.PassedNotifications{})
			delete(in.holding, name)
		}
	}
}
