package proxy

import (
	"math"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/reach"
)

// endpointLink has the resources and statistics of a client's connection to its endpoint. It is zero if the client has no endpoint.
type endpointLink struct {
	lease           balancer.Lease
	extra           *endpointExtra // nil if it would be empty
	connectTime     micros
	setupToEndpoint uint32 // bytes to the first endpoint
}

// endpointExtra has the fields of an endpointLink that few connections need.
type endpointExtra struct {
	source  ports.Use            // The source port, if the upstream has source addresses.
	earlier *[]accesslog.Attempt // It may be nil. A plain slice would double the struct's size.
}

// linkTo returns the link to an endpoint. earlierAttempts lists the endpoints that failed, or that the client has left in a live move.
func linkTo(e *reach.Endpoint, earlierAttempts []accesslog.Attempt) endpointLink {
	link := endpointLink{lease: e.Lease, connectTime: microsOf(e.ConnectTime), setupToEndpoint: uint32(e.Sent)}
	if len(earlierAttempts) > 0 {
		link.extra = &endpointExtra{e.Source, new(earlierAttempts)}
	} else if e.Source.Source().IsValid() {
		link.extra = &endpointExtra{source: e.Source}
	}
	return link
}

func (e *endpointLink) source() ports.Use {
	if e.extra == nil {
		return ports.Use{}
	}
	return e.extra.source
}

func (e *endpointLink) earlier() []accesslog.Attempt {
	if e.extra == nil || e.extra.earlier == nil {
		return nil
	}
	return *e.extra.earlier
}

// attempt describes the current endpoint for the access log.
func (e *endpointLink) attempt() accesslog.Attempt {
	return accesslog.Attempt{Addr: e.lease.Addr(), Name: e.lease.Name(), Node: e.lease.Node(), ConnectTime: e.connectTime.duration()}
}

// release frees the lease and the source port, and must be called once. It works on copies, because other goroutines may still read e.
func (e *endpointLink) release(outcome balancer.Outcome) {
	source, lease := e.source(), e.lease
	source.Release()
	lease.Done(outcome)
}

// micros is a duration in microseconds. It saturates at about 71 minutes.
type micros uint32

func microsOf(d time.Duration) micros { return micros(min(d/time.Microsecond, math.MaxUint32)) }

func (m micros) duration() time.Duration { return time.Duration(m) * time.Microsecond }
