package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/heldport"
)

// acceptPause is the pause of the accept loop after an error.
const acceptPause = 100 * time.Millisecond

// Node is a running stand-in for an EMQX node. Its methods may be called concurrently.
type Node struct {
	cluster *Cluster
	opts    Options
	tcp     net.Listener
	ws      net.Listener    // nil without Options.WebSocketAddr.
	ctx     context.Context // Cancelled by Close, which kills the node.
	cancel  context.CancelFunc
	running sync.WaitGroup // The accept loops and the connections.

	connections atomic.Int64
	loginDelay  atomic.Int64
	fault       Fault // Guarded by cluster.mu.
}

// Start starts a node that is a cluster of its own. It accepts connections when Start returns. End it with Close.
func Start(opts Options) (*Node, error) { return NewCluster().Start(opts) }

// Start adds a node to the cluster. It accepts connections when Start returns. End it with Close.
func (c *Cluster) Start(opts Options) (*Node, error) {
	n := &Node{cluster: c, opts: opts.withDefaults()}
	if err := n.listen(); err != nil {
		return nil, fmt.Errorf("start broker: %w", err)
	}
	n.opts.Name = cmp.Or(n.opts.Name, n.Addr())
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.running.Go(func() { n.accept(n.tcp, overTCP) })
	if n.ws != nil {
		n.running.Go(func() { n.accept(n.ws, overWebSocket) })
	}
	return n, nil
}

// Addr returns the address for MQTT over TCP.
func (n *Node) Addr() string { return n.tcp.Addr().String() }

// WebSocketAddr returns the address for MQTT over WebSocket, or "" if the node has none.
func (n *Node) WebSocketAddr() string {
	if n.ws == nil {
		return ""
	}
	return n.ws.Addr().String()
}

// Clients returns the clients that are connected to this node, sorted by id. A client is listed before it gets its CONNACK.
func (n *Node) Clients() []Client {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	var clients []Client
	for s := range n.cluster.allSessions {
		if s.node == n && s.conn != nil {
			clients = append(clients, s.conn.client)
		}
	}
	slices.SortFunc(clients, func(x, y Client) int { return cmp.Compare(x.ID, y.ID) })
	return clients
}

// Connections returns the number of open connections, including those without a CONNECT yet.
func (n *Node) Connections() int { return int(n.connections.Load()) }

// Publish delivers a message as if a client of this node had published it. It fails if the node is closed.
func (n *Node) Publish(m Message) error {
	if n.killed() {
		return net.ErrClosed
	}
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.cluster.route(n, message{topic: m.Topic, payload: m.Payload, qos: m.QoS, retain: m.Retain})
	return nil
}

// Close kills the node: it closes the ports and all connections at once, without DISCONNECT, wills or close_notify. The sessions of the
// node are lost. When Close returns, the addresses are free. Further calls do nothing.
func (n *Node) Close() {
	n.cancel()
	_ = n.tcp.Close()
	if n.ws != nil {
		_ = n.ws.Close()
	}
	n.SetFault(Healthy) // This wakes the connections of a hung node.
	n.running.Wait()
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.cluster.dropSessionsOf(n)
}

func (n *Node) killed() bool { return n.ctx.Err() != nil }

// listen opens all ports of the node, or none.
func (n *Node) listen() (err error) {
	n.tcp, err = heldport.Listen(n.opts.Addr)
	if err != nil || n.opts.WebSocketAddr == "" {
		return err
	}
	n.ws, err = heldport.Listen(n.opts.WebSocketAddr)
	if err != nil {
		_ = n.tcp.Close()
	}
	return err
}

// accept serves the connections of a port until it is closed.
func (n *Node) accept(l net.Listener, t transport) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			n.opts.Logger.Warn("accept failed", "broker", n.opts.Name, "error", err)
			n.sleep(acceptPause)
			continue
		}
		n.connections.Add(1)
		n.running.Go(func() { n.serve(newSocket(c, n, t)) })
	}
}

// sleep waits for a time, or until the node is killed.
func (n *Node) sleep(d time.Duration) { beat.Sleep(n.ctx, d) }

func (n *Node) emit(e Event) {
	n.opts.Logger.Debug("client "+e.Kind.String(), "broker", n.opts.Name, "client", e.Client.ID, "addr", e.Client.Addr, "error", e.Err)
	if n.opts.OnEvent != nil {
		n.opts.OnEvent(e)
	}
}
