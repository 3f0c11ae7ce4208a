package exhook_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/test/bufconn"

	"github.com/mqedge/mqedge/internal/heldport"
)

// network is where test servers listen.
type network interface {
	listen(addr string) (net.Listener, error)
	dial(ctx context.Context, addr string) (net.Conn, error)
}

// tcp is the real network.
type tcp struct{}

func (tcp) listen(addr string) (net.Listener, error) { return heldport.Listen(addr) }

func (tcp) dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// pipes are a network in memory, for tests with synctest.
type pipes struct {
	mu    sync.Mutex
	at    map[string]*pipeListener
	ports atomic.Int32
}

type pipeListener struct {
	*bufconn.Listener
	in   *pipes
	addr string
}

func newPipes() *pipes { return &pipes{at: map[string]*pipeListener{}} }

// nobody is an address in memory at which nothing listens.
const nobody = "nobody:1"

func (n *pipes) newAddr() string { return fmt.Sprint("host:", n.ports.Add(1)) }

// provider starts a hook server at a new address.
func (n *pipes) provider(t testing.TB, hooks ...string) *provider {
	return aProviderIn(t, n, n.newAddr(), hooks...)
}

func (n *pipes) listen(addr string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.at[addr] != nil {
		return nil, errors.New("address already in use")
	}
	n.at[addr] = &pipeListener{bufconn.Listen(1 << 16), n, addr}
	return n.at[addr], nil
}

func (n *pipes) dial(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	l := n.at[addr]
	n.mu.Unlock()
	if l == nil {
		return nil, errors.New("connection refused")
	}
	return l.DialContext(ctx)
}

// dialOnce returns a function that is like dial the first time, and then fails.
func (n *pipes) dialOnce() func(context.Context, string) (net.Conn, error) {
	var dialled atomic.Bool
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if dialled.Swap(true) {
			addr = nobody
		}
		return n.dial(ctx, addr)
	}
}

func (l *pipeListener) Close() error {
	l.in.mu.Lock()
	delete(l.in.at, l.addr)
	l.in.mu.Unlock()
	return l.Listener.Close()
}
