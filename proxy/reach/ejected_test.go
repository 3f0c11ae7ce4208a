package reach

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
)

var sessionPresent = []byte{0x20, 2, 1, 0}

// heldClient implements [Takeover] for a client that is always ready to move.
type heldClient struct{ holds int }

func (c *heldClient) Hold() bool {
	c.holds++
	return true
}

func (*heldClient) Failed(takeover.Reason, string, bool) {}
func (*heldClient) CleanConnect() []byte                 { return nil }

// newPair returns two endpoints that would accept a client and find its session, and a login for their pool.
func newPair(t *testing.T) (first, second *scriptedEndpoint, l *Login) {
	first, second = newScriptedEndpoint(t, sessionPresent), newScriptedEndpoint(t, sessionPresent)
	pool := first.pool
	pool.Update([]balancer.Endpoint{{Addr: pool.Members()[0].Addr}, {Addr: second.pool.Members()[0].Addr}})
	pool.Configure(balancer.Options{MaxFails: 1, FailTimeout: time.Hour})
	l = first.login()
	l.Translated = nil
	return first, second, l
}

func eject(t *testing.T, pool *balancer.Pool, members ...balancer.Member) {
	t.Helper()
	for _, m := range members {
		lease, err := pool.Take(m.ID)
		must.Succeed(t, err)
		lease.Done(balancer.ConnectFailed)
		if pool.InUse(m.ID) {
			t.Fatalf("%s is not ejected", m.Addr)
		}
	}
}

// A client that moves live has a working endpoint, so it has something to lose.
func TestALiveMoveDoesNotGoToAnEjectedEndpointAsALastResort(t *testing.T) {
	first, second, l := newPair(t)
	pool := first.pool
	eject(t, pool, pool.Members()...)
	client := new(heldClient)
	l.Takeover = client
	if _, err := runAndClose(l); err == nil {
		t.Error("the client has moved")
	}
	if connects := len(first.levels) + len(second.levels); connects > 0 || client.holds > 0 {
		t.Errorf("the endpoints got %d CONNECT packets, and the client was held %d times", connects, client.holds)
	}
	for _, m := range pool.Members() {
		if pool.InUse(m.ID) || pool.Connections(m.Addr) != 0 {
			t.Errorf("%s was restored, or its lease is left", m.Addr)
		}
	}
}

func TestALiveMoveSkipsAnEjectedEndpointForAHealthyOne(t *testing.T) {
	first, second, l := newPair(t)
	pool := first.pool
	eject(t, pool, pool.Members()[0])
	l.Upstream, l.Takeover = inOrder{pool}, new(heldClient)
	_, err := runAndClose(l)
	must.Succeed(t, err)
	if len(first.levels) != 0 || len(second.levels) != 1 {
		t.Errorf("the ejected endpoint got %d CONNECT packets, and the healthy one %d", len(first.levels), len(second.levels))
	}
}

func TestANewClientGoesToAnEjectedEndpointAsALastResort(t *testing.T) {
	first, _, l := newPair(t)
	eject(t, first.pool, first.pool.Members()...)
	_, err := runAndClose(l)
	must.Succeed(t, err)
}
