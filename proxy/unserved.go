package proxy

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// unservedError is why no endpoint served a client. Its text is about the last one that was tried.
type unservedError struct {
	upstream, addr string
	err            error
	tried          int
	alike          bool // all failed in the same way
}

func (e *unservedError) Error() string { return e.addr + ": " + e.err.Error() }
func (e *unservedError) Unwrap() error { return e.err }

// next returns the error after one more endpoint has failed. e is nil for the first one.
func (e *unservedError) next(l *balancer.Lease, err error) *unservedError {
	n := &unservedError{upstream: l.Upstream(), addr: l.Addr(), err: err, tried: 1, alike: true}
	if e != nil {
		n.tried, n.alike = e.tried+1, e.alike && balancer.Describe(e.err) == balancer.Describe(err)
	}
	return n
}

// explain explains why no endpoint served the client.
func (e *unservedError) explain() refused.Explanation {
	who := e.addr
	switch {
	case e.tried > 1 && e.alike:
		who = fmt.Sprintf("all %d endpoints that were tried", e.tried)
	case e.tried > 1:
		who = fmt.Sprintf("%d endpoints failed, and the last one, %s,", e.tried, e.addr)
	}
	who = "upstream " + e.upstream + ": " + who
	if d, ok := errors.AsType[*declined](e.err); ok {
		return refused.ExplainConnack(who, d.level, d.code)
	}
	return refused.Explanation{What: who + " could not serve the client: " + balancer.Describe(e.err), Remedy: remedyForEndpoint(e.err)}
}

func remedyForEndpoint(err error) string {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "check that EMQX is running and listens on this address"
	case errors.Is(err, errSilent), errors.Is(err, errEjected):
		return "check whether EMQX is waiting for a database or a hook server"
	case errors.Is(err, errNoConnack):
		return "check EMQX's log, and that EMQX and send_proxy agree about the PROXY protocol"
	case isTimeout(err), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "check the network and the firewalls between this host and EMQX"
	}
	return "see mqedge status"
}

// unreachable returns the refusal after the last endpoint failed with err.
func unreachable(err error) *refusal {
	var d *declined
	switch {
	case dial.IsLimit(err):
		return &refusal{reason: reason.LocalLimit, status: 500, err: err}
	case errors.As(err, &d):
		return &refusal{reason: reason.UpstreamDeclined, status: 502, err: err}
	}
	return &refusal{reason: reason.UpstreamFailed, status: 502, err: err}
}
