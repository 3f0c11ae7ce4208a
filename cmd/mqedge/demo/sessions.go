package demo

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/standin/broker"
)

// Some scenes have their own nodes and devices, so that they do not disturb the demo's main devices.
const (
	clusterName    = "cluster" // The name of the listener and of the upstream.
	clusterDevices = 8
)

// meterIDs returns the client ids of a scene's own devices.
func meterIDs() (ids []string) {
	for i := range clusterDevices {
		ids = append(ids, fmt.Sprintf("meter-%d", i+1))
	}
	return ids
}

// startNodes starts nodes that share their sessions.
func startNodes(size int) (nodes []*broker.Node, stop func(), err error) {
	stop = func() {
		for _, n := range nodes {
			n.Close()
		}
	}
	cluster := broker.NewCluster()
	for range size {
		n, err := cluster.Start(broker.Options{ProxyProtocol: true})
		if err != nil {
			stop()
			return nil, nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, stop, nil
}

func clusterListener() *configs.Listener {
	l, tls := configs.DefaultListener(), configs.DefaultTLS()
	l.Bind, l.Upstream, l.TLS = []string{"127.0.0.1:0"}, clusterName, &tls
	return &l
}

func clusterUpstream(nodes []*broker.Node) *configs.Upstream {
	u := configs.DefaultUpstream()
	u.SendProxy, u.Move = "v2", "live"
	for _, n := range nodes {
		e := configs.DefaultEndpoint()
		e.Address = n.Addr()
		u.Endpoints = append(u.Endpoints, e)
	}
	return &u
}

// connectToCluster connects a scene's own devices, and returns them by client id, which is also the topic that each subscribes to. The
// caller calls disconnect, even after an error.
func (d *demo) connectToCluster(ctx context.Context) (devices map[string]*client, disconnect func(), err error) {
	return connectDevices(ctx, d.front.edge.Addresses(clusterName)[0].(*net.TCPAddr), d.front.roots)
}

// connectDevices is connectToCluster for any edge.
func connectDevices(ctx context.Context, address *net.TCPAddr, roots *x509.CertPool) (devices map[string]*client, disconnect func(), err error) {
	devices = make(map[string]*client)
	disconnect = func() {
		for _, c := range devices {
			c.close()
		}
	}
	for _, id := range meterIDs() {
		c, err := dial(ctx, address, nil, &tls.Config{RootCAs: roots, ServerName: "localhost"}, mqtt5)
		if err != nil {
			return devices, disconnect, err
		}
		devices[id] = c
		if err := c.connect(id, id); err != nil {
			return devices, disconnect, err
		}
	}
	return devices, disconnect, nil
}

// countEchoes lets each device publish a message to itself, and returns how many of them receive it.
func countEchoes(devices map[string]*client) (n int) {
	for id, c := range devices {
		if c.echo(id) == nil {
			n++
		}
	}
	return n
}
