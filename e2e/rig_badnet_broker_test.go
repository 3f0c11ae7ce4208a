package e2e

import (
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

// remoteBroker is a broker on a host of its own. It records when the connections of its clients begin and end.
type remoteBroker struct {
	*broker.Node
	mu      sync.Mutex
	clients map[string]brokerHistory // by id
}

// brokerHistory is what a broker has seen of one client id.
type brokerHistory struct {
	loggedIn time.Time // It is zero before the first login.
	ended    bool      // Whether a connection has ended.
	unclean  error     // Why a connection has ended without DISCONNECT, which makes a broker publish the will.
}

func startRemoteBroker(t testing.TB, h *host, address string) *remoteBroker {
	t.Helper()
	b := &remoteBroker{clients: make(map[string]brokerHistory)}
	must.Succeed(t, h.do(func() (err error) {
		b.Node, err = broker.Start(broker.Options{Addr: address, OnEvent: b.note})
		return err
	}))
	t.Cleanup(b.Close)
	return b
}

func (b *remoteBroker) note(ev broker.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	h := b.clients[ev.Client.ID]
	switch ev.Kind {
	case broker.Connected:
		h.loggedIn = time.Now()
	case broker.Disconnected:
		h.ended = true
		h.unclean = ev.Err
	}
	b.clients[ev.Client.ID] = h
}

func (b *remoteBroker) history(id string) brokerHistory {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.clients[id]
}
