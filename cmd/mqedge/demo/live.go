package demo

import (
	"context"
	"errors"
	"runtime"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// hasLiveMoves says whether mqedge can move clients live on this system.
const hasLiveMoves = runtime.GOOS == "linux"

// moveLive is the scene in which a node is drained with `move: live`: its clients move to another node without being disconnected.
func (d *demo) moveLive(ctx context.Context) {
	if !hasLiveMoves {
		d.screen.logf("Live moves need Linux, so the demo skips that scene.")
		return
	}
	kept, err := d.drainLive(ctx)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.recordPromise(&d.promises.live, false, "%v", err)
		d.screen.logf("The devices cannot move live: %v", err)
		return
	}
	d.recordPromise(&d.promises.live, kept == clusterDevices, "%d of %d kept their connection and their subscription", kept, clusterDevices)
	d.screen.logf("The node is empty. %d of %d devices still get their messages on the same connection.", kept, clusterDevices)
}

// drainLive connects devices to one of two new nodes, drains that node, and counts the devices that have kept their connection.
func (d *demo) drainLive(ctx context.Context) (kept int, err error) {
	nodes, stop, err := startNodes(2)
	if err != nil {
		return 0, err
	}
	defer stop()
	// With one endpoint at first, all devices are on the node that is drained.
	if err := d.front.reloadWithSceneUpstream(ctx, clusterUpstream(nodes[:1])); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, d.front.reloadWithSceneUpstream(ctx, nil)) }()
	devices, disconnect, err := d.connectToCluster(ctx)
	defer disconnect()
	if err != nil {
		return 0, err
	}
	if err := d.front.reloadWithSceneUpstream(ctx, clusterUpstream(nodes)); err != nil {
		return 0, err
	}
	d.screen.logf("Another cluster has `move: live`, two nodes that share sessions, and %d devices on the first. That node is drained.", clusterDevices)
	if err := d.drainUntilEmpty(ctx, nodes[0].Addr()); err != nil {
		return 0, err
	}
	return countEchoes(devices), nil
}

// drainUntilEmpty drains a node and waits. It enables the node again even if ctx ends, so that no drain outlasts the scene.
func (d *demo) drainUntilEmpty(ctx context.Context, node string) error {
	target := intent.Target{Upstream: clusterName, Endpoint: node}
	if _, err := d.front.admin.Drain(context.WithoutCancel(ctx), target, admin.Drain{Local: true}); err != nil {
		return err
	}
	isEmpty := pollUntil(ctx, d.plan.drainOver+timeout, func() bool {
		s, err := d.front.admin.Status(ctx)
		found := findEndpoints(s, clusterName, node)
		return err == nil && len(found) == 1 && found[0].Connections == 0
	})
	if _, err := d.front.admin.Enable(context.WithoutCancel(ctx), target, thisEdgeOnly); err != nil {
		return err
	}
	if !isEmpty {
		return errors.New("the node still has connections")
	}
	return nil
}
