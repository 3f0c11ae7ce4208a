package reach

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/refused"
)

// Errors of [Login.Run] for which no endpoint is to blame.
var (
	ErrCanceled     = errors.New("the search for an endpoint was canceled")
	ErrClientLeft   = errors.New("the client closed the connection while it waited for an endpoint")
	ErrClientSilent = errors.New("the client did not answer the endpoint's AUTH packet in time")
)

var (
	errNoConnack      = errors.New("no CONNACK")
	errConnackTimeout = fmt.Errorf("%w in time", errNoConnack)
	errClosed         = fmt.Errorf("%w, it closed the connection", errNoConnack)
	errNoUpgrade      = errors.New("no WebSocket")
	errNoSession      = errors.New("has not found the session of a client that moves live")
	errEjected        = errors.New("ejected before it answered CONNECT")
)

// Declined is the error for a CONNACK that refuses the client, if another endpoint might still accept it.
type Declined struct {
	Level, Code byte   // The protocol level, and the reason code of the CONNACK.
	Response    []byte // The CONNACK as it was read.
}

func (d *Declined) Error() string {
	return "answered CONNECT with " + refused.ConnackName(d.Level, d.Code)
}

// Error says why no endpoint served a client. It wraps the error of the last one that was tried.
type Error struct {
	upstream, addr string
	err            error
	tried          int  // How many endpoints have failed.
	alike          bool // All failed in the same way.
}

func (e *Error) Error() string { return e.addr + ": " + e.err.Error() }
func (e *Error) Unwrap() error { return e.err }

// Explain describes the failure for operators.
func (e *Error) Explain() refused.Explanation {
	who := e.addr
	switch {
	case e.tried > 1 && e.alike:
		who = fmt.Sprintf("all %d endpoints that were tried", e.tried)
	case e.tried > 1:
		who = fmt.Sprintf("%d endpoints failed, and the last one, %s,", e.tried, e.addr)
	}
	who = "upstream " + e.upstream + ": " + who
	if d, ok := errors.AsType[*Declined](e.err); ok {
		return refused.ExplainConnack(who, d.Level, d.Code)
	}
	return refused.Explanation{What: who + " could not serve the client: " + balancer.Describe(e.err), Remedy: remedyFor(e.err)}
}

// withFailure returns the error after one more endpoint has failed. e is nil for the first one.
func (e *Error) withFailure(l *balancer.Lease, err error) *Error {
	n := &Error{upstream: l.Upstream(), addr: l.Addr(), err: err, tried: 1, alike: true}
	if e != nil {
		n.tried = e.tried + 1
		n.alike = e.alike && balancer.Describe(e.err) == balancer.Describe(err)
	}
	return n
}

func remedyFor(err error) string {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "check that EMQX is running and listens on this address"
	case errors.Is(err, errConnackTimeout), errors.Is(err, errEjected):
		return "check whether EMQX is waiting for a database or a hook server"
	case errors.Is(err, errNoUpgrade) && !dial.IsTimeout(err):
		return "check that the endpoint is EMQX's WebSocket port (usually 8083, not 1883), that it is below its max_connections, and that " +
			"EMQX and send_proxy agree about the PROXY protocol"
	case errors.Is(err, errNoConnack), dial.IsClosedByPeer(err): // A full node's TCP reset can arrive before CONNECT is sent.
		return "check EMQX's log, its max_connections and max_conn_rate, and that EMQX and send_proxy agree about the PROXY protocol; " +
			"with tls, check that this is a TLS port; EMQX also closes while it starts, and from 6.3 for a CONNECT that mqtt.strict_mode rejects"
	case dial.IsTimeout(err), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "check the network and the firewalls between this host and EMQX"
	}
	return refused.RemedySeeStatus
}
