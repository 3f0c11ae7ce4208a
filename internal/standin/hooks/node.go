package hooks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// RequestTimeout is how long a node waits for a response; it is EMQX's default.
const RequestTimeout = 5 * time.Second

// Node calls hooks as an EMQX node does, with requests that it encodes by the field numbers of EMQX's exhook.proto. All methods except
// Close return when the call has ended. They may be called concurrently.
type Node struct {
	opts   NodeOptions
	conn   *grpc.ClientConn
	ctx    context.Context
	cancel context.CancelFunc
}

// NodeOptions configure a node. All fields are required.
type NodeOptions struct {
	Addr string // address of the hook server, or of a load balancer
	Name string // name of the node

	// Began is called before each call and Ended after it, in the goroutine that made it.
	Began func()
	Ended func(Result)
}

// Result is the outcome of a call.
type Result struct {
	Method string
	Client string // The id of the client that the call is about, if any.
	Took   time.Duration
	Err    error // the call failed, or the response is wrong; ErrClosed if the node was closed meanwhile
	// Ignored means that the response to a message was IGNORE. A Provider never sends that, so it came from a load balancer.
	Ignored bool
}

// ErrClosed is the error of calls that were interrupted by Close.
var ErrClosed = errors.New("the node was closed")

// NewNode creates a node. It connects with the first call. End it with Close.
func NewNode(opts NodeOptions) (*Node, error) {
	conn, err := grpc.NewClient("passthrough:///"+opts.Addr, grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.ForceCodec(codec{})))
	if err != nil {
		return nil, err
	}
	n := &Node{opts: opts, conn: conn}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n, nil
}

// Load calls OnProviderLoaded, as a node does when it starts.
func (n *Node) Load() {
	request := appendBytes(nil, 1, appendBytes(appendBytes(nil, 1, "5.8.9"), 2, "mqedge demo")) // BrokerInfo: version, sysdescr
	n.call(onProviderLoaded, "", appendBytes(request, 2, n.meta()), func(response []byte) (bool, error) {
		if !registersExpectedHooks(response) {
			return false, errors.New("not the hooks that the providers registered")
		}
		return false, nil
	})
}

// Connected makes the calls for a client that connects.
func (n *Node) Connected(client string) {
	info := appendBytes(appendBytes(nil, 1, n.opts.Name), 2, client) // ClientInfo: node, clientid
	n.call(onClientAuthenticate, client, appendBytes(appendBytes(nil, 1, info), 3, n.meta()), func(response []byte) (bool, error) {
		if kind, accepted, _ := parseValuedResponse(response); kind != stopAndReturn || !accepted {
			return false, fmt.Errorf("client not accepted: %x", response)
		}
		return false, nil
	})
	n.call(onClientConnected, client, appendBytes(appendBytes(nil, 1, info), 2, n.meta()), func(response []byte) (bool, error) {
		if len(response) > 0 {
			return false, fmt.Errorf("an answer of %d bytes, want an empty one", len(response))
		}
		return false, nil
	})
}

// Published makes the call for a message of a client.
func (n *Node) Published(client, topic string, payload []byte, qos byte) {
	message := appendBytes(appendVarint(appendBytes(nil, 1, n.opts.Name), 3, uint64(qos)), 4, client) // Message: node, qos, from
	message = appendBytes(appendBytes(message, 5, topic), 6, payload)
	n.call(onMessagePublish, client, appendBytes(appendBytes(nil, 1, message), 2, n.meta()), func(response []byte) (bool, error) {
		kind, _, returned := parseValuedResponse(response)
		switch {
		case kind == ignore:
			return true, nil
		case kind != stopAndReturn || !bytes.Equal(returned, message):
			return false, errors.New("the message came back changed")
		}
		return false, nil
	})
}

// Close closes the connection and interrupts calls. Later calls fail.
func (n *Node) Close() {
	n.cancel()
	_ = n.conn.Close()
}

func (n *Node) meta() []byte { return appendBytes(nil, 1, n.opts.Name) } // RequestMeta.node

// call makes one gRPC call, has check validate the response, and passes the result to NodeOptions.Ended.
func (n *Node) call(method, client string, request []byte, check func(response []byte) (ignored bool, err error)) {
	ctx, cancel := context.WithTimeout(n.ctx, RequestTimeout)
	defer cancel()
	n.opts.Began()
	began := time.Now()
	var response []byte
	err := n.conn.Invoke(ctx, service+method, &request, &response)
	r := Result{Method: method, Client: client, Took: time.Since(began), Err: err}
	switch {
	case n.ctx.Err() != nil:
		r.Err = ErrClosed
	case err == nil:
		r.Ignored, r.Err = check(response)
	}
	n.opts.Ended(r)
}
