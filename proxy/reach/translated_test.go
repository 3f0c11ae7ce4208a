package reach

import (
	"bufio"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// What a [scriptedEndpoint] does with a CONNECT.
var (
	closes       []byte
	staysSilent  = []byte{}
	accepted5    = connack5(0)
	ownKeepAlive = []byte{0x20, 6, 0, 0, 3, 0x13, 0, 30}
)

func connack5(code byte) []byte { return []byte{0x20, 3, 0, code, 0} }

// scriptedEndpoint gives each connection the next response of a script. It closes the connection if there is none.
type scriptedEndpoint struct {
	pool      *balancer.Pool
	responses chan []byte
	levels    chan byte   // The protocol level of each CONNECT.
	logouts   chan []byte // Each packet that has followed a response.
}

func newScriptedEndpoint(t *testing.T, responses ...[]byte) *scriptedEndpoint {
	ln := testport.Listen(t)
	e := &scriptedEndpoint{
		pool:      balancer.New("emqx", balancer.Options{}),
		responses: make(chan []byte, len(responses)), levels: make(chan byte, 10), logouts: make(chan []byte, 10),
	}
	for _, r := range responses {
		e.responses <- r
	}
	close(e.responses)
	e.pool.Update([]balancer.Endpoint{{Addr: ln.Addr().String()}})
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			e.serve(c)
		}
	}()
	return e
}

// serve handles one connection at a time, so all that a connection has sent is recorded before the next one gets a response.
func (e *scriptedEndpoint) serve(c net.Conn) {
	defer c.Close()
	r := bufio.NewReader(c)
	packet, _, err := mqtt.ReadPacket(r, 100)
	if err != nil {
		return
	}
	f, _ := mqtt.SplitConnect(packet)
	e.levels <- f.Level
	response := <-e.responses
	if response == nil {
		return
	}
	c.Write(response)
	if packet, _, err = mqtt.ReadPacket(r, 100); err == nil {
		e.logouts <- packet
	}
}

// login returns the login of a client of MQTT 3.1.1 that may be translated.
func (e *scriptedEndpoint) login() *Login {
	c := new(caller)
	l := &Login{Caller: c, Client: c, Upstream: e.pool, Dialer: new(dial.Dialer), Connect: connect, Level: mqtt.Level311, Timeout: testwait.Patience, MaxResponse: 100}
	l.Translated, _ = translate.Settings{Grace: 1, Translate: true}.Prepare(connect, false)
	return l
}

// runAndClose runs a login, and ends the connection that it returns.
func runAndClose(l *Login) (Response, error) {
	endpoint, r, err := l.Run()
	if err == nil {
		endpoint.Conn.Close()
		endpoint.Release()
	}
	return r, err
}

// expectLogin runs a login, and checks whether it is accepted and which protocol levels the endpoint sees.
func (e *scriptedEndpoint) expectLogin(t *testing.T, wantAccepted bool, wantLevels ...byte) {
	t.Helper()
	r, err := runAndClose(e.login())
	var levels []byte
	for len(e.levels) > 0 {
		levels = append(levels, <-e.levels)
	}
	if !slices.Equal(levels, wantLevels) {
		t.Fatalf("the endpoint has seen the levels %v, want %v", levels, wantLevels)
	}
	isAccepted := err == nil && r.ReasonCode == 0
	if isAccepted != wantAccepted {
		t.Fatalf("got code %#x and error %v, want accepted to be %t", r.ReasonCode, err, wantAccepted)
	}
	endsInLevel5 := levels[len(levels)-1] == mqtt.Level5
	if isAccepted && r.Translated != endsInLevel5 {
		t.Fatalf("Translated is %t after the levels %v", r.Translated, levels)
	}
}

func TestWhatAnEndpointStatesAgainstTranslationIsRemembered(t *testing.T) {
	for name, response := range map[string][]byte{
		"unacceptable version in MQTT 3.1.1": {0x20, 2, 0, 1},
		"unsupported version in MQTT 5":      connack5(0x84),
		"server keepalive":                   ownKeepAlive,
	} {
		t.Run(name, func(t *testing.T) {
			e := newScriptedEndpoint(t, response, accepted, accepted)
			e.expectLogin(t, true, 5, 4)
			e.expectLogin(t, true, 4)
		})
	}
}

func TestAFailureWithoutAStatedCauseAffectsOnlyOneLogin(t *testing.T) {
	for name, response := range map[string][]byte{
		"close":                         closes,
		"unspecified error":             connack5(0x80),
		"malformed packet":              connack5(0x81),
		"protocol error":                connack5(0x82),
		"implementation specific error": connack5(0x83),
		"packet too large":              connack5(0x95),
	} {
		t.Run(name, func(t *testing.T) {
			e := newScriptedEndpoint(t, response, accepted, accepted5)
			e.expectLogin(t, true, 5, 4)
			e.expectLogin(t, true, 5)
		})
	}
}

func TestATimeoutDoesNotEndTranslation(t *testing.T) {
	e := newScriptedEndpoint(t, staysSilent)
	l := e.login()
	l.Timeout = time.Nanosecond
	if _, err := runAndClose(l); !errors.Is(err, errConnackTimeout) {
		t.Fatalf("got %v", err)
	}
	lease, err := e.pool.Take(e.pool.Members()[0].ID)
	must.Succeed(t, err)
	defer lease.Done(balancer.Broken)
	if got := lease.Translation(); got != balancer.Untried {
		t.Errorf("the endpoint is remembered as %d", got)
	}
}

func TestEveryClientConnectsToAnEndpointThatClosesForMQTT5(t *testing.T) {
	e := newScriptedEndpoint(t, closes, accepted, closes, accepted)
	e.expectLogin(t, true, 5, 4)
	e.expectLogin(t, true, 5, 4)
}

func TestAClientThatIsRefusedInBothVersionsDoesNotEndTranslation(t *testing.T) {
	e := newScriptedEndpoint(t, connack5(0x84), []byte{0x20, 2, 0, 1}, accepted5)
	e.expectLogin(t, false, 5, 4)
	e.expectLogin(t, true, 5)
}

func TestAServerKeepAliveThatEqualsTheClientsAllowsTranslation(t *testing.T) {
	e := newScriptedEndpoint(t, []byte{0x20, 6, 0, 0, 3, 0x13, 0, 60})
	e.expectLogin(t, true, 5)
}

// A node that is full would otherwise get two connections for each client.
func TestAnEndpointThatHasAcceptedMQTT5MayCloseForOtherReasons(t *testing.T) {
	e := newScriptedEndpoint(t, accepted5, closes, accepted5)
	e.expectLogin(t, true, 5)
	e.expectLogin(t, false, 5)
	e.expectLogin(t, true, 5)
}
