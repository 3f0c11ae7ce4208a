package reach

import (
	"bufio"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/testport"
	"github.com/mqedge/mqedge/internal/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/translate"
)

// closingEndpoint accepts MQTT 3.1.1, and closes connections of MQTT 5 while closes is set.
type closingEndpoint struct {
	pool   *balancer.Pool
	closes atomic.Bool
	levels chan byte
}

func newClosingEndpoint(t *testing.T) *closingEndpoint {
	ln := testport.Listen(t)
	e := &closingEndpoint{pool: balancer.New("emqx", balancer.Options{}), levels: make(chan byte, 10)}
	e.pool.Update([]balancer.Endpoint{{Addr: ln.Addr().String()}})
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			e.serve(c)
		}
	}()
	return e
}

func (e *closingEndpoint) serve(c net.Conn) {
	defer c.Close()
	packet, _, _ := mqtt.ReadPacket(bufio.NewReader(c), 100)
	f, _ := mqtt.SplitConnect(packet)
	if e.levels <- f.Level; f.Level != mqtt.Level5 || !e.closes.Load() {
		c.Write(accepted)
	}
}

// logIn returns the protocol levels that the endpoint sees in one login.
func (e *closingEndpoint) logIn() (levels []byte, err error) {
	c := new(caller)
	l := Login{Caller: c, Client: c, Upstream: e.pool, Dialer: new(dial.Dialer), Connect: connect, Level: mqtt.Level311, Timeout: testwait.Patience, MaxResponse: 100}
	l.Translated, _ = translate.Settings{Grace: 1, Translate: true}.Prepare(connect, false)
	endpoint, _, err := l.Run()
	if err == nil {
		endpoint.Conn.Close()
		endpoint.Release()
	}
	for len(e.levels) > 0 {
		levels = append(levels, <-e.levels)
	}
	return levels, err
}

func TestAnEndpointThatClosesForMQTT5IsRemembered(t *testing.T) {
	e := newClosingEndpoint(t)
	e.closes.Store(true)
	for _, want := range [][]byte{{5, 4}, {4}} {
		if got, err := e.logIn(); err != nil || !slices.Equal(got, want) {
			t.Errorf("the endpoint has seen the levels %v, want %v: %v", got, want, err)
		}
	}
}

// Otherwise a node that is full for a moment would leave its later clients unable to move.
func TestAnEndpointThatHasAcceptedMQTT5MayCloseForOtherReasons(t *testing.T) {
	e := newClosingEndpoint(t)
	for _, closes := range []bool{false, true, false} {
		e.closes.Store(closes)
		if got, err := e.logIn(); (err != nil) != closes || !slices.Equal(got, []byte{5}) {
			t.Errorf("the endpoint has seen the levels %v: %v", got, err)
		}
	}
}
