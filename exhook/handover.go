package exhook

import (
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// What an upstream needs for the handover of its connections to the next process. Its notifications are in batch.go.

// NodesOf returns the nodes that got the response to their OnProviderLoaded on a connection, and have not called a hook since. If
// such a node closes the connection, it has not received the response. NodesOf is called within the group.
func (u *Upstream) NodesOf(client *grpcrelay.Client) (nodes []hook.Loaded) {
	for _, n := range u.nodes.all {
		if n.client == client {
			nodes = append(nodes, n.saved())
		}
	}
	return nodes
}

// AdoptNodes restores the result of NodesOf in the next process. It is called within the group.
func (u *Upstream) AdoptNodes(client *grpcrelay.Client, nodes []hook.Loaded) {
	if !u.hooksAware {
		return
	}
	for _, saved := range nodes {
		u.restoreNode(saved) // it may have loaded its hooks during the upgrade
		if n := u.nodes.byName[saved.Version][saved.Broker.Node]; n != nil && n.hooks == HooksUnconfirmed {
			n.client = client
		}
	}
}

// AwaitUnloads waits until providers have responded to every OnProviderUnloaded, or ctx ends. Otherwise the node's next
// OnProviderLoaded could overtake it through the next process.
func (u *Upstream) AwaitUnloads(ctx context.Context) {
	u.await(ctx, func() bool { return !u.unloading() })
}

// WorkingProviders returns the addresses of the providers that take calls, or nil if ctx ends first.
func (u *Upstream) WorkingProviders(ctx context.Context) []string {
	working, _ := query(ctx, u, func() (working []string) {
		for _, p := range u.providers {
			if u.takesCalls(p) {
				working = append(working, p.addr)
			}
		}
		return working
	})
	return working
}

// AwaitProviders waits until this process can serve calls as well as the previous one, whose WorkingProviders are given: all of
// them that are endpoints here take calls, and at least one provider does. It returns false if ctx ends first.
func (u *Upstream) AwaitProviders(ctx context.Context, working []string) bool {
	awaited := func(p *provider) bool { return !u.takesCalls(p) && slices.Contains(working, p.addr) }
	return len(working) == 0 || u.await(ctx, func() bool {
		return slices.ContainsFunc(u.providers, u.takesCalls) && !slices.ContainsFunc(u.providers, awaited)
	})
}

// await returns true as soon as done does, which runs as an event of the group. It returns false if the group or ctx ends first.
func (u *Upstream) await(ctx context.Context, done func() bool) bool {
	const interval = 10 * time.Millisecond
	for {
		if yes, ok := query(ctx, u, done); yes || !ok {
			return yes
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
		}
	}
}

// takesCalls reports whether a provider is connected, and has responded to OnProviderLoaded of every node.
func (u *Upstream) takesCalls(p *provider) bool {
	return p.ready && !slices.ContainsFunc(u.nodes.all, func(n *node) bool { return p.loadState(n) != answered })
}

// query returns the result of f, which runs as an event of the group. ok is false if the group or ctx ends first.
func query[T any](ctx context.Context, u *Upstream, f func() T) (value T, ok bool) {
	result := make(chan T, 1)
	if ctx.Err() != nil || !u.do(func() { result <- f() }) {
		return value, false
	}
	select {
	case value = <-result:
		return value, true
	case <-ctx.Done():
		return value, false
	}
}
