package reach

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// These tests run a login from a goroutine, without a client's connection. Package proxy tests it with real clients.

const header = "PROXY header\r\n"

var (
	connect     = testmqtt.Connect("device", 60)
	accepted    = []byte{0x20, 2, 0, 0}
	unavailable = []byte{0x20, 2, 0, 3}
)

// caller implements [Caller] and [Client].
type caller struct{ canceled bool }

func (c *caller) Open(d *dial.Dialer, addr string, header []byte) (dial.Conn, []byte, error) {
	conn, err := d.Dial(context.Background(), addr, header)
	if err != nil {
		return dial.Conn{}, nil, err
	}
	return *conn, nil, nil
}

func (c *caller) Canceled() bool                         { return c.canceled }
func (*caller) Left() bool                               { return false }
func (*caller) Authenticate(io.ReadWriter, []byte) error { return ErrClientSilent }

// inOrder picks the first endpoint that has not been tried.
type inOrder struct{ *balancer.Pool }

func (p inOrder) Pick(info balancer.PickInfo) (balancer.Lease, error) {
	for _, m := range p.Members() {
		if !slices.Contains(info.Avoid, m.ID) {
			return p.Take(m.ID)
		}
	}
	return balancer.Lease{}, balancer.ErrNoEndpoint
}

// newLogin returns a login, and one endpoint for each response. The channel gets the error with which each connection has ended for its
// endpoint.
func newLogin(t *testing.T, responses ...[]byte) (*Login, *balancer.Pool, <-chan error) {
	var set []balancer.Endpoint
	var listeners []net.Listener
	for range responses {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		must.Succeed(t, err)
		t.Cleanup(func() { ln.Close() })
		set, listeners = append(set, balancer.Endpoint{Addr: ln.Addr().String()}), append(listeners, ln)
	}
	pool := balancer.New("emqx", balancer.Options{})
	pool.Update(set)
	ended := make(chan error, len(responses))
	for i, m := range pool.Members() {
		ln := listeners[slices.IndexFunc(set, func(e balancer.Endpoint) bool { return e.Addr == m.Addr })]
		go func() { ended <- respond(ln, responses[i]) }()
	}
	c := new(caller)
	return &Login{
		Caller: c, Client: c, Upstream: inOrder{pool}, Dialer: new(dial.Dialer), Header: []byte(header),
		Connect: connect, Level: mqtt.Level311, Timeout: testwait.Patience, MaxResponse: 100,
	}, pool, ended
}

func respond(ln net.Listener, response []byte) error {
	c, err := ln.Accept()
	if err != nil {
		return err
	}
	defer c.Close()
	got := make([]byte, len(header)+len(connect))
	if _, err := io.ReadFull(c, got); err != nil {
		return err
	}
	if string(got) != header+string(connect) {
		return errors.New("unexpected bytes: " + string(got))
	}
	if _, err = c.Write(response); err == nil { // Either call may be the one that reports a reset.
		_, err = c.Read(got)
	}
	return err
}

func TestAnEndpointIsBlamedIfTheNextOneAcceptsItsClient(t *testing.T) {
	l, pool, ended := newLogin(t, unavailable, accepted)
	e, r, err := l.Run()
	must.Succeed(t, err)
	defer e.Release()
	defer e.Conn.Close()
	first, second := pool.Members()[0].Addr, pool.Members()[1].Addr
	if e.Lease.Addr() != second || e.Sent != len(header)+len(connect) || !r.Complete || !bytes.Equal(r.Bytes, accepted) {
		t.Errorf("got %+v with %+v", e, r)
	}
	if failed := l.Failed(); len(failed) != 1 || failed[0].Addr != first {
		t.Errorf("the failed attempts are %+v", failed)
	}
	if err := <-ended; err != io.EOF {
		t.Errorf("the endpoint that had declined saw %v, want an orderly close", err)
	}
	for _, s := range pool.Status().Endpoints {
		if blamed := s.Address == first; (s.FailuresTotal == 1) != blamed || (s.Connections == 0) != blamed {
			t.Errorf("got %+v", s)
		}
	}
}

func TestTheLastResponseIsKeptForTheClientIfAllEndpointsDecline(t *testing.T) {
	l, pool, _ := newLogin(t, unavailable, unavailable)
	_, _, err := l.Run()
	if d, ok := errors.AsType[*Declined](err); !ok || !bytes.Equal(d.Response, unavailable) || len(l.Failed()) != 2 {
		t.Errorf("got %v after %+v", err, l.Failed())
	}
	for _, s := range pool.Status().Endpoints {
		if s.Connections != 0 {
			t.Errorf("a lease is left: %+v", s)
		}
	}
}

func TestAnEndpointThatDoesNotRespondInTimeIsReset(t *testing.T) {
	l, _, ended := newLogin(t, nil)
	l.Timeout = 1
	if _, _, err := l.Run(); !errors.Is(err, errConnackTimeout) {
		t.Errorf("got %v", err)
	}
	if err := <-ended; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the endpoint saw %v, want a reset", err)
	}
}

func TestACanceledLoginTriesNoEndpoint(t *testing.T) {
	l, pool, _ := newLogin(t, accepted)
	l.Caller = &caller{canceled: true}
	if _, _, err := l.Run(); err != ErrCanceled || pool.Status().Endpoints[0].ConnectsTotal != 0 {
		t.Errorf("got %v and %+v", err, pool.Status().Endpoints)
	}
}

// authenticatingClient completes its part of an AUTH exchange, and then makes the endpoint close the connection.
type authenticatingClient struct{ caller }

func (*authenticatingClient) Authenticate(endpoint io.ReadWriter, auth []byte) error {
	_, err := endpoint.Write(auth) // The endpoint of these tests closes when it has read something after CONNECT.
	return err
}

// The client has answered the first endpoint's challenge. A second endpoint would begin the exchange again, which MQTT does not permit.
func TestNoOtherEndpointIsTriedAfterAnEndpointHasSentAUTH(t *testing.T) {
	auth, acceptedInMQTT5 := []byte{0xf0, 0}, []byte{0x20, 3, 0, 0, 0}
	l, pool, _ := newLogin(t, auth, acceptedInMQTT5)
	l.Client, l.Level = new(authenticatingClient), mqtt.Level5
	e, _, err := l.Run()
	if err == nil {
		e.Conn.Close()
		e.Release()
		t.Fatal("the second endpoint has served the client")
	}
	first := pool.Members()[0].Addr
	if failed := l.Failed(); len(failed) != 1 || failed[0].Addr != first {
		t.Errorf("the failed attempts are %+v, want only one at %s", failed, first)
	}
}

// faultyClient panics when an endpoint wants to authenticate it.
type faultyClient struct{ caller }

func (*faultyClient) Authenticate(io.ReadWriter, []byte) error { panic("planted") }

func TestALoginThatHasPanickedIsAbandonedWithoutBlame(t *testing.T) {
	auth := []byte{0xf0, 0}
	l, pool, ended := newLogin(t, []byte{0x20, 3, 0, mqtt.ServerUnavailable, 0}, auth)
	l.Client, l.Level = new(faultyClient), mqtt.Level5
	if panics.NewGuard(slog.New(slog.DiscardHandler)).Run("a test", func() { l.Run() }) {
		t.Fatal("the login has returned")
	}
	l.Abandon()
	<-ended
	<-ended
	for _, e := range pool.Status().Endpoints {
		if e.Connections != 0 || e.FailuresTotal != 0 {
			t.Errorf("an endpoint is left with %+v", e)
		}
	}
}
