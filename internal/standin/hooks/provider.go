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

// Provider is a running hook server. Its methods may be called concurrently.
type Provider struct {
	server *grpc.Server
	addr   string
	ended  chan struct{}

	mu       sync.Mutex
	received Received
}

// Received is what a provider has received since it started.
type Received struct {
	Calls   int                  // without OnProviderLoaded
	Early   int                  // of Calls: those that came before their node's OnProviderLoaded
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
		_ = p.server.Serve(l) // returns after Stop, or if it cannot accept; nobody can reach it in both cases
	}()
	return p, nil
}

// Addr returns the address that the provider listens on.
func (p *Provider) Addr() string { return p.addr }

// Received returns what the provider has received so far.
func (p *Provider) Received() Received {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.received
	h.Nodes, h.Clients = maps.Clone(h.Nodes), maps.Clone(h.Clients)
	return h
}

// Kill ends the provider at once, and interrupts its calls. When it returns the address is free. Further calls do
// nothing.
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
	answer, err := p.answer(strings.TrimPrefix(path, service), request, time.Now())
	if err != nil {
		return err
	}
	return stream.SendMsg(&answer)
}

func (p *Provider) answer(method string, request []byte, now time.Time) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if method == loaded {
		p.received.Nodes[string(within(request, 2, 1))]++ // RequestMeta.node
		return loadedResponse(), nil
	}
	// ClientInfo has clientid as its field 2, Message has from as its field 4; node is field 1 of both.
	var answer []byte
	client := within(request, 1, 2)
	switch method {
	case authenticate:
		answer = number(number(nil, typeField, stopAndReturn), boolField, 1)
	case connected:
	case publish:
		client = within(request, 1, 4)
		answer = text(number(nil, typeField, stopAndReturn), messageField, within(request, 1))
	default:
		return nil, status.Errorf(codes.Unimplemented, "%s is not registered here", method)
	}
	p.received.Calls++
	if p.received.Nodes[string(within(request, 1, 1))] == 0 {
		p.received.Early++
	}
	p.received.Clients[string(client)] = now
	return answer, nil
}
