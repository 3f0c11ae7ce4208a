package fakecluster

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"github.com/mochi-mqtt/server/v2/packets"
	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/demo/codec"
)

// Version is the EMQX that a node behaves as. The nodes of a cluster may differ, as they do during a rolling upgrade.
type Version int

const (
	// EMQX58 is the default, which the comment of the package describes.
	EMQX58 Version = iota
	// EMQX44 publishes no will when a new connection displaces one of its clients, and its CONNACK has no Receive Maximum.
	EMQX44
	// EMQX63 does not hand over a session that ends with its connection. It ends that session and publishes its will.
	EMQX63
)

// Options configure a node.
type Options struct {
	Version         Version
	Host            string // The address to listen on, with free ports.
	Port            int    // The port for MQTT over TCP, if it is not to be a free one.
	ServerKeepAlive uint16 // The keepalive that CONNACK sets in MQTT 5; 0 is none.
	MaxPacketSize   uint32 // The limit that CONNACK announces; 0 is EMQX's default of 1 MiB.

	// Authenticate returns the code for the CONNACK of a client, whose address is from the PROXY header. It may block until ctx ends,
	// and is called concurrently. Without it all clients are accepted.
	Authenticate func(ctx context.Context, connect packets.Packet, client net.Addr) byte
}

// Node is a running node.
type Node struct {
	cluster *Cluster
	opts    Options
	tcp, ws net.Listener
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	fault      Fault // The lock of the cluster guards it.
	loginDelay atomic.Int64
}

// Start adds a node to the cluster. End it with Close.
func (c *Cluster) Start(opts Options) (*Node, error) {
	opts.MaxPacketSize = cmp.Or(opts.MaxPacketSize, 1<<20)
	n := &Node{cluster: c, opts: opts}
	var err error
	if n.tcp, err = listen(opts.Host, opts.Port); err != nil {
		return nil, err
	}
	if n.ws, err = listen(opts.Host, 0); err != nil {
		_ = n.tcp.Close()
		return nil, err
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.running.Go(func() { n.accept(n.tcp, func(c net.Conn) { n.serve(c, c.RemoteAddr(), false) }) })
	n.running.Go(func() { n.accept(n.ws, n.serveWebSocket) })
	return n, nil
}

// Addr returns the address for MQTT over TCP.
func (n *Node) Addr() string { return n.tcp.Addr().String() }

// WebSocketAddr returns the address for MQTT over WebSocket.
func (n *Node) WebSocketAddr() string { return n.ws.Addr().String() }

// Close kills the node. Its sessions are lost, and their wills are not published.
func (n *Node) Close() {
	n.cancel()
	_ = n.tcp.Close()
	_ = n.ws.Close()
	n.SetFault(Healthy)
	n.running.Wait()
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.cluster.dropSessionsOf(n)
}

func listen(host string, port int) (net.Listener, error) {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return nil, fmt.Errorf("start node: %w", err)
	}
	return l, nil
}

func (n *Node) accept(l net.Listener, serve func(net.Conn)) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		n.running.Go(func() {
			defer c.Close()
			defer context.AfterFunc(n.ctx, func() { _ = c.Close() })()
			if n.awaitRunning() != Full {
				serve(proxyproto.NewConn(c, proxyproto.WithPolicy(proxyproto.REQUIRE)))
			}
		})
	}
}

func (n *Node) serveWebSocket(c net.Conn) {
	r := bufio.NewReader(c)
	request, err := http.ReadRequest(r)
	if err != nil {
		return
	}
	upgrader := websocket.Upgrader{
		Subprotocols: []string{"mqtt"},
		Error:        func(http.ResponseWriter, *http.Request, int, error) {}, // The connection is closed instead.
	}
	if ws, err := upgrader.Upgrade(hijacked{conn: c, r: r}, request, nil); err == nil {
		n.serve(codec.WebSocket(ws), c.RemoteAddr(), true)
	}
}

// hijacked lets the WebSocket library upgrade a connection without an HTTP server.
type hijacked struct {
	http.ResponseWriter
	conn net.Conn
	r    *bufio.Reader
}

func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(h.r, bufio.NewWriter(h.conn)), nil
}

// serve is the life of a connection.
func (n *Node) serve(stream io.ReadWriteCloser, client net.Addr, webSocket bool) {
	r := bufio.NewReader(stream)
	connect, err := codec.Read(r, 0)
	if err != nil || connect.FixedHeader.Type != packets.Connect {
		return
	}
	select {
	case <-time.After(time.Duration(n.loginDelay.Load())):
	case <-n.ctx.Done():
		return
	}
	if n.opts.Authenticate != nil {
		refusal := codec.New(packets.Connack, 0)
		refusal.ReasonCode = n.opts.Authenticate(n.ctx, connect, client)
		if n.ctx.Err() != nil {
			return // A killed node does not respond.
		}
		if refusal.ReasonCode != 0 {
			_ = codec.Write(stream, connect.ProtocolVersion, refusal)
			return
		}
	}
	c := newConn(n, connect, webSocket)
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { c.write(stream) })
	n.cluster.open(c, connect)
	defer n.cluster.closed(c)
	for {
		pk, err := codec.Read(r, c.version)
		if n.awaitRunning(); err != nil {
			return
		}
		n.cluster.receive(c, pk)
	}
}
