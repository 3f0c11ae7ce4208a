package gossipsource

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// reportEvery is how often gossip gets the health of suspected endpoints.
	reportEvery = 2 * time.Second
	// idleProbeTimeout limits a probe of an idle endpoint.
	idleProbeTimeout = 10 * time.Second
)

// reportHealth regularly tells gossip which suspected endpoints work. An endpoint is suspected when all gossip members that announced it
// are dead or stopped. Perhaps only its agent has ended, so gossip relies on the pool's connections to keep or remove it.
func (s *Source) reportHealth(ctx context.Context) {
	connects := make(map[string]uint64)
	for beat.Sleep(ctx, beat.Until(reportEvery)) {
		connects = s.reportHealthOnce(connects)
	}
}

// reportHealthOnce reports a suspected endpoint as failed if the pool has it down, and as working if it has open or new connections. It
// returns each one's total of successful connects, by address, which the next call needs as previous.
func (s *Source) reportHealthOnce(previous map[string]uint64) map[string]uint64 {
	node, service := s.options.Node, s.options.Service
	connects := make(map[string]uint64)
	var status []balancer.EndpointStatus
	for _, ep := range node.Endpoints(service) {
		if !ep.Suspect() {
			continue
		}
		if status == nil {
			status = s.options.Pool.Status().Endpoints
		}
		i := slices.IndexFunc(status, func(e balancer.EndpointStatus) bool { return e.Address == ep.Addr })
		if i < 0 {
			continue
		}
		e := status[i]
		succeeded := e.ConnectsTotal - min(e.FailuresTotal, e.ConnectsTotal)
		connects[ep.Addr] = succeeded
		succeededBefore, seen := previous[ep.Addr]
		hasNewConnects := seen && succeeded > succeededBefore
		switch {
		case !e.Up:
			node.Failed(service, ep.Addr)
		case hasNewConnects, e.Connections > 0: // An open connection is a sign of life, because the kernel closes those to a dead host.
			node.Works(service, ep.Addr)
		}
	}
	return connects
}

// probeIdleEndpoints regularly probes the endpoints of stopped members that have neither clients nor an active check. Nothing else would
// show whether such an endpoint belongs to a retired host, or only waits for clients.
func (s *Source) probeIdleEndpoints(ctx context.Context) {
	for beat.Sleep(ctx, beat.Until(reportEvery)) {
		var probes sync.WaitGroup
		for _, addr := range s.idleEndpointsOfStoppedMembers() {
			probes.Go(func() { s.probeIdle(ctx, addr) })
		}
		probes.Wait()
	}
}

func (s *Source) idleEndpointsOfStoppedMembers() (idle []string) {
	stopped := make(map[string]bool)
	for _, ep := range s.options.Node.Endpoints(s.options.Service) {
		if ep.Suspect() && ep.Stopped {
			stopped[ep.Addr] = true
		}
	}
	if len(stopped) == 0 {
		return nil
	}
	for _, e := range s.options.Pool.Status().Endpoints {
		if stopped[e.Address] && e.Up && e.Connections == 0 && e.Contact.Unchecked {
			idle = append(idle, e.Address)
		}
	}
	return idle
}

func (s *Source) probeIdle(ctx context.Context, addr string) {
	err := balancer.ProbeWithin(ctx, idleProbeTimeout, s.options.Prober, addr)
	isUnclear := ctx.Err() != nil || balancer.IsInconclusive(err) || errors.Is(err, balancer.ErrUnanswered) // A busy node does not answer.
	switch {
	case err == nil:
		s.options.Node.Works(s.options.Service, addr)
	case !isUnclear:
		s.options.Node.Failed(s.options.Service, addr)
	}
}

// ProbeSucceeded tells gossip that an endpoint works.
func (s *Source) ProbeSucceeded(addr string) { s.options.Node.Works(s.options.Service, addr) }
