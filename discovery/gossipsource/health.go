package gossipsource

import (
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
)

// reportEvery is how often gossip gets the health of suspected endpoints.
const reportEvery = 2 * time.Second

// reportHealth regularly tells gossip which suspected endpoints work. An endpoint is suspected when all gossip members that announced it
// are dead. Perhaps only its agent has died, so gossip relies on the pool's connections to keep or remove the endpoint.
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

// ProbeSucceeded tells gossip that an endpoint works.
func (s *Source) ProbeSucceeded(addr string) { s.options.Node.Works(s.options.Service, addr) }
