package demo

import (
	"context"
	"errors"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/standin/broker"
)

// avoidLoneNode is the scene with a node that has not joined its cluster. The delivery check, which sends test messages between the nodes,
// must find it. Otherwise load balancing would send devices to that empty node.
func (d *demo) avoidLoneNode(ctx context.Context) {
	stray, err := d.connectBesideLoneNode(ctx)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.recordPromise(&d.promises.lone, false, "%v", err)
		d.screen.logf("The lone node is not avoided: %v", err)
		return
	}
	d.recordPromise(&d.promises.lone, stray == 0, "it got %d of %d new devices", stray, clusterDevices)
	d.screen.logf("The delivery check has named the lone node. It is empty, but got %d of %d new devices.", stray, clusterDevices)
}

// connectBesideLoneNode returns how many devices have gone to the lone node.
func (d *demo) connectBesideLoneNode(ctx context.Context) (stray int64, err error) {
	nodes, stop, err := startNodes(3)
	if err != nil {
		return 0, err
	}
	defer stop()
	lone := nodes[2]
	lone.SetFault(broker.Alone)
	u := clusterUpstream(nodes)
	u.Health.Delivery = &configs.Delivery{OnSplit: string(delivery.Avoid), Topic: configs.DeliveryTopic}
	if err := d.front.reloadWithSceneUpstream(ctx, u); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, d.front.reloadWithSceneUpstream(ctx, nil)) }()
	d.screen.logf("In a cluster of three nodes, one has failed to join. It accepts every client, but their messages would reach nobody else.")
	if !pollUntil(ctx, timeout, func() bool {
		s, err := d.front.admin.Status(ctx)
		for _, u := range s.Upstreams {
			if err == nil && u.Delivery != nil {
				return u.Delivery.Nodes[2].Verdict == delivery.Outside
			}
		}
		return false
	}) {
		return 0, errors.New("the delivery check has not named it")
	}
	_, disconnect, err := d.connectToCluster(ctx)
	defer disconnect()
	if err != nil {
		return 0, err
	}
	s, err := d.front.admin.Status(ctx)
	for _, e := range findEndpoints(s, clusterName, lone.Addr()) {
		stray += e.Connections
	}
	return stray, err
}
