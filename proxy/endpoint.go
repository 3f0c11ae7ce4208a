package proxy

import (
	"math"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/reach"
)

// endpointLink is what a connection holds of its endpoint. The zero value is for connections without one.
type endpointLink struct {
	lease       balancer.Lease
	extra       *endpointExtra // nil for most
	connectTime micros
	sent        uint32 // bytes to the first endpoint during setup
}

// endpointExtra is what few connections need of an endpointLink.
type endpointExtra struct {
	source  ports.Use            // The source port, if the upstream has source addresses.
	earlier *[]accesslog.Attempt // It may be nil. As a slice it would double the size.
}

// linkTo returns the link to an endpoint. earlier are the attempts before it, failed ones and those that a live move has left.
func linkTo(e *reach.Endpoint, earlier []accesslog.Attempt) endpointLink {
	link := endpointLink{lease: e.Lease, connectTime: microsOf(e.ConnectTime), sent: uint32(e.Sent)}
	if len(earlier) > 0 {
		link.extra = &endpointExtra{e.Source, new(earlier)}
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

// attempt describes the present endpoint for the access log.
func (e *endpointLink) attempt() accesslog.Attempt {
	return accesslog.Attempt{Addr: e.lease.Addr(), Name: e.lease.Name(), Node: e.lease.Node(), ConnectTime: e.connectTime.duration()}
}

// release returns the lease and the source port, and must be called once. It works on copies, because others may still read the link.
func (e *endpointLink) release(outcome balancer.Outcome) {
	source, lease := e.source(), e.lease
	source.Release()
	lease.Done(outcome)
}

// micros is a duration of up to an hour, in microseconds.
type micros uint32

func microsOf(d time.Duration) micros { return micros(min(d/time.Microsecond, math.MaxUint32)) }

func (m micros) duration() time.Duration { return time.Duration(m) * time.Microsecond }
