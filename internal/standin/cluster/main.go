// Command cluster runs a cluster of stand-ins for EMQX, so that the test of the manual can run commands that need several nodes. Each
// argument is the IP address of a node. Every node serves MQTT on port 1883 and WebSocket on port 8083, expects the PROXY protocol on both
// ports, and accepts every login.
package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func main() {
	if err := serve(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(hosts []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	cluster := broker.NewCluster()
	for _, host := range hosts {
		node, err := cluster.Start(broker.Options{
			Addr:          net.JoinHostPort(host, "1883"),
			WebSocketAddr: net.JoinHostPort(host, "8083"),
			ProxyProtocol: true,
		})
		if err != nil {
			return err
		}
		defer node.Close()
	}
	fmt.Println("ready")
	<-ctx.Done()
	return nil
}
