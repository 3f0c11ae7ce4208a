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

// moveLive drains a node of a cluster with move: live.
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
		d.judge(&d.promises.live, false, "%v", err)
		d.screen.logf("The devices cannot move live: %v", err)
		return
	}
	d.judge(&d.promises.live, kept == clusterDevices, "%d of %d kept their connection and their subscription", kept, clusterDevices)
	d.screen.logf("The node is empty. %d of %d devices still get their messages on the same connection.", kept, clusterDevices)
}

// drainLive returns how many devices have noticed nothing.
func (d *demo) drainLive(ctx context.Context) (kept int, err error) {
	nodes, stop, err := startNodes(2)
	if err != nil {
		return 0, err
	}
	defer stop()
	// With one endpoint at first, all devices are on the node that is drained.
	if err := d.front.reloadWithCluster(ctx, clusterUpstream(nodes[:1])); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, d.front.reloadWithCluster(ctx, nil)) }()
	devices, disconnect, err := d.connectToCluster(ctx)
	defer disconnect()
	if err != nil {
		return 0, err
	}
	if err := d.front.reloadWithCluster(ctx, clusterUpstream(nodes)); err != nil {
		return 0, err
	}
	d.screen.logf("Another cluster has `move: live`, two nodes that share sessions, and %d devices on the first. That node is drained.", clusterDevices)
	if err := d.empty(ctx, nodes[0].Addr()); err != nil {
		return 0, err
	}
	return countEchoes(devices), nil
}

// empty drains a node until it has no connections. It enables the node again even if ctx ends, so that the playground inherits no drain.
func (d *demo) empty(ctx context.Context, node string) error {
	target := intent.Target{Upstream: clusterName, Endpoint: node}
	if _, err := d.front.admin.Drain(context.WithoutCancel(ctx), target, admin.Drain{Local: true}); err != nil {
		return err
	}
	isEmpty := until(ctx, d.plan.drainOver+timeout, func() bool {
		s, err := d.front.admin.Status(ctx)
		found := endpoints(s, clusterName, node)
		return err == nil && len(found) == 1 && found[0].Connections == 0
	})
	if _, err := d.front.admin.Enable(context.WithoutCancel(ctx), target, true); err != nil {
		return err
	}
	if !isEmpty {
		return errors.New("the node still has connections")
	}
	return nil
}
