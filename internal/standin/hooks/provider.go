package hooks

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/internal/heldport"
)

// Provider is a stand-in for a hook server, the gRPC server that EMQX's ExHook calls. It accepts every client and message. Its methods may
// be called concurrently.
type Provider struct {
	server *grpc.Server
	addr   string
	ended  chan struct{}

	mu       sync.Mutex
	received Received
}

// Received is what a provider has received since it started.
type Received struct {
	Calls   int                  // All calls except OnProviderLoaded.
	Early   int                  // How many of the Calls came before their node's OnProviderLoaded.
	Nodes   map[string]int       // how many times each node's OnProviderLoaded came
	Clients map[string]time.Time // when each client's latest call came
}

// StartProvider starts a hook server on host:port. It accepts connections when StartProvider returns. End it with
// Kill.
func StartProvider(addr string) (*Provider, error) {
	l, err := heldport.Listen(addr)
	if err != nil {
		return nil, fmt.Errorf("start hook server: %w", err)
	}
	p := &Provider{
		addr: l.Addr().String(), ended: make(chan struct{}),
		received: Received{Nodes: make(map[string]int), Clients: make(map[string]time.Time)},
	}
	p.server = grpc.NewServer(grpc.ForceServerCodec(codec{}), grpc.UnknownServiceHandler(p.serve))
	go func() {
		defer close(p.ended)
		_ = p.server.Serve(l) // Whatever the error, the server is now unreachable.
	}()
	return p, nil
}

// Addr returns the address that the provider listens on.
func (p *Provider) Addr() string { return p.addr }

// Received returns what the provider has received so far.
func (p *Provider) Received() Received {
	p.mu.Lock()
	defer p.mu.Unlock()
	snapshot := p.received
	snapshot.Nodes, snapshot.Clients = maps.Clone(snapshot.Nodes), maps.Clone(snapshot.Clients)
	return snapshot
}

// Kill stops the server at once, and aborts the gRPC calls in progress. The address is free when Kill returns. It may be called again.
func (p *Provider) Kill() {
	p.server.Stop()
	<-p.ended
}

func (p *Provider) serve(_ any, stream grpc.ServerStream) error {
	path, _ := grpc.MethodFromServerStream(stream)
	var request []byte
	if err := stream.RecvMsg(&request); err != nil {
		return err
	}
	response, err := p.respond(strings.TrimPrefix(path, service), request, time.Now())
	if err != nil {
		return err
	}
	return stream.SendMsg(&response)
}

func (p *Provider) respond(method string, request []byte, now time.Time) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if method == onProviderLoaded {
		p.received.Nodes[string(nestedField(request, 2, 1))]++ // RequestMeta.node
		return loadedResponse(), nil
	}
	// Field 1 of the request is a ClientInfo (1: node, 2: clientid) or a Message (1: node, 4: from). See EMQX's exhook.proto.
	var response []byte
	client := nestedField(request, 1, 2)
	switch method {
	case onClientAuthenticate:
		response = appendVarint(appendVarint(nil, typeField, stopAndReturn), boolField, 1)
	case onClientConnected:
	case onMessagePublish:
		client = nestedField(request, 1, 4)
		response = appendBytes(appendVarint(nil, typeField, stopAndReturn), messageField, nestedField(request, 1))
	default:
		return nil, status.Errorf(codes.Unimplemented, "%s is not registered here", method)
	}
	p.received.Calls++
	if p.received.Nodes[string(nestedField(request, 1, 1))] == 0 {
		p.received.Early++
	}
	p.received.Clients[string(client)] = now
	return response, nil
}
