package demo

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/demo/fakecluster"
	"github.com/mqedge/mqedge/edge/intent"
)

const (
	liveName    = "live" // The name of the listener and of the upstream.
	liveDevices = 8
)

// moveLive drains a node of a cluster with move: live. The scene has its own nodes and devices, because the other brokers do not share
// their sessions.
func (d *demo) moveLive(ctx context.Context) {
	kept, err := d.drainLive(ctx)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.promises.live.record(false, "%v", err)
		d.screen.logf("The devices cannot move live: %v", err)
		return
	}
	d.promises.live.record(kept == liveDevices, "%d of %d kept their connection and their subscription", kept, liveDevices)
	d.screen.logf("The node is empty. %d of %d devices still get their messages on the same connection.", kept, liveDevices)
}

// drainLive returns how many devices have noticed nothing.
func (d *demo) drainLive(ctx context.Context) (kept int, err error) {
	cluster := fakecluster.New()
	var nodes []string
	for range 2 {
		n, err := cluster.Start(fakecluster.Options{Host: "127.0.0.1"})
		if err != nil {
			return 0, err
		}
		defer n.Close()
		nodes = append(nodes, n.Addr())
	}
	// With one endpoint at first, all devices are on the node that is drained.
	if err := d.front.reloadWithLive(ctx, nodes[:1]); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, d.front.reloadWithLive(context.WithoutCancel(ctx), nil)) }()
	address := d.front.edge.Addresses(liveName)[0].(*net.TCPAddr)
	devices := make(map[string]*client)
	for i := range liveDevices {
		c, err := dial(ctx, address, nil, &tls.Config{RootCAs: d.front.roots, ServerName: "localhost"}, 5)
		if err != nil {
			return 0, err
		}
		defer c.close()
		id := fmt.Sprintf("meter-%d", i+1)
		if err := c.connect(id, id); err != nil {
			return 0, err
		}
		devices[id] = c
	}
	if err := d.front.reloadWithLive(ctx, nodes); err != nil {
		return 0, err
	}
	d.screen.logf("Another cluster has `move: live`, two nodes that share sessions, and %d devices on the first. That node is drained.", liveDevices)
	if err := d.empty(ctx, nodes[0]); err != nil {
		return 0, err
	}
	for id, c := range devices {
		if c.echo(id) == nil {
			kept++
		}
	}
	return kept, nil
}

// empty drains a node until it has no connections, and enables it again.
func (d *demo) empty(ctx context.Context, node string) error {
	target := intent.Target{Upstream: liveName, Endpoint: node}
	if _, err := d.front.admin.Drain(ctx, target, admin.Drain{Local: true}); err != nil {
		return err
	}
	if !until(ctx, d.plan.drainOver+timeout, func() bool {
		s, err := d.front.admin.Status(ctx)
		found := endpoints(s, liveName, node)
		return err == nil && len(found) == 1 && found[0].Connections == 0
	}) {
		return errors.New("the node still has connections")
	}
	_, err := d.front.admin.Enable(ctx, target, true)
	return err
}

func liveSections(nodes []string) (*configs.Listener, *configs.Upstream) {
	l, tls, u := configs.DefaultListener(), configs.DefaultTLS(), configs.DefaultUpstream()
	l.Bind, l.Upstream, l.TLS = []string{"127.0.0.1:0"}, liveName, &tls
	u.SendProxy, u.Move = "v2", "live"
	for _, node := range nodes {
		e := configs.DefaultEndpoint()
		e.Address = node
		u.Endpoints = append(u.Endpoints, e)
	}
	return &l, &u
}
