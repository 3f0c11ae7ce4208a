package exhook

import (
	"context"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// In an upgrade of mqedge, these methods pass an upstream's state and notifications from the previous process to the next. A notification
// is a hook call that mqedge has answered itself, and has yet to deliver to a provider (gRPC server).

// State encodes the known hooks and EMQX nodes for the next process. It is nil if the upstream does not handle hooks, or if ctx ends first.
func (u *Upstream) State(ctx context.Context) []byte {
	if !u.handlesHooks {
		return nil
	}
	content, _ := query(ctx, u, func() []byte {
		data, _ := u.hooks.state().Encode() // cannot fail: all of it is plain data
		return data
	})
	return content
}

// Restore applies the latest [Upstream.State] of the previous process. That process keeps serving during an upgrade, so the state in
// [Options].State may be out of date.
func (u *Upstream) Restore(state []byte) {
	if s, err := hook.ParseState(state); err == nil {
		u.do(func() { u.applyState(s) })
	}
}

// TakeNotifications removes a batch of notifications for the next process. From now on the upstream sends none itself.
func (u *Upstream) TakeNotifications() PassedNotifications {
	batch, _ := query(context.Background(), u, u.notifications.takeBatch)
	return batch
}

// KeepNotifications puts back a batch from TakeNotifications that the next process has not received. The upstream resumes its deliveries.
func (u *Upstream) KeepNotifications(batch PassedNotifications) {
	u.do(func() { u.notifications.returnBatch(batch) })
}

// AddNotifications adds a batch from the previous process. That process may still have older notifications for the MQTT clients in
// batch.Pending (all clients, with AllPending), so deliveries for these clients wait, to stay in order.
func (u *Upstream) AddNotifications(batch PassedNotifications) {
	pending := make(map[balancer.Key]bool, len(batch.Pending))
	for _, client := range batch.Pending {
		pending[client] = true
	}
	u.do(func() { u.notifications.addBatch(batch, pending) })
}

// NodesOf returns the EMQX nodes that were just sent their list of hooks on conn, and have called none yet. The next process must keep
// watching conn: a node that closes it may have timed out, and so lack its hooks. Call NodesOf in the event loop.
func (u *Upstream) NodesOf(conn *grpcrelay.Client) (nodes []hook.Loaded) {
	for _, n := range u.nodes.all {
		if n.watchedConn == conn {
			nodes = append(nodes, n.saved())
		}
	}
	return nodes
}

// AdoptNodes restores the result of NodesOf in the next process. It must be called in the event loop.
func (u *Upstream) AdoptNodes(conn *grpcrelay.Client, nodes []hook.Loaded) {
	if !u.handlesHooks {
		return
	}
	for _, saved := range nodes {
		u.loader.restoreNode(saved) // This process may not know the node yet.
		if n := u.nodes.byName[saved.Version][saved.Broker.Node]; n != nil && n.hookState == HooksUnconfirmed {
			n.watchedConn = conn
		}
	}
}

// AwaitUnloads waits until providers have responded to every OnProviderUnloaded, or ctx ends. Otherwise the next process could send
// them a later OnProviderLoaded of the same EMQX node first.
func (u *Upstream) AwaitUnloads(ctx context.Context) {
	u.await(ctx, func() bool { return !u.providers.unloading() })
}

// WorkingProviders returns the addresses of the providers that take calls, or nil if ctx ends first.
func (u *Upstream) WorkingProviders(ctx context.Context) []string {
	working, _ := query(ctx, u, func() (working []string) {
		for _, p := range u.providers.all {
			if u.takesCalls(p) {
				working = append(working, p.addr)
			}
		}
		return working
	})
	return working
}

// AwaitProviders waits until the providers that worked in the previous process take calls in this process too. working is the result of
// WorkingProviders in that process. If all of them have been removed, any one provider is enough. It returns false if ctx ends first.
func (u *Upstream) AwaitProviders(ctx context.Context, working []string) bool {
	awaited := func(p *provider) bool { return !u.takesCalls(p) && slices.Contains(working, p.addr) }
	return len(working) == 0 || u.await(ctx, func() bool {
		return slices.ContainsFunc(u.providers.all, u.takesCalls) && !slices.ContainsFunc(u.providers.all, awaited)
	})
}

// takesCalls reports whether a provider is connected, and has responded to OnProviderLoaded of every node. UNIMPLEMENTED counts as a
// response, because the provider may serve only another ExHook version or another gRPC service.
func (u *Upstream) takesCalls(p *provider) bool {
	return p.ready && !slices.ContainsFunc(u.nodes.all, func(n *node) bool { return p.loadState(n) != loadSucceeded && !p.lacksVersionOf(n) })
}
