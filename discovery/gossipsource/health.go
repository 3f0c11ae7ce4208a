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

// reportHealth tells gossip regularly which suspected endpoints work.
func (s *Source) reportHealth(ctx context.Context) {
	connects := make(map[string]uint64) // successful ones, to suspected endpoints
	for beat.Sleep(ctx, beat.Until(reportEvery)) {
		connects = s.reportHealthOnce(connects)
	}
}

// reportHealthOnce gets the successful connects to suspected endpoints as they were the last time, and returns those of now.
func (s *Source) reportHealthOnce(before map[string]uint64) map[string]uint64 {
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
		earlier, seen := before[ep.Addr]
		switch {
		case !e.Up:
			node.Failed(service, ep.Addr)
		case seen && succeeded > earlier, e.Connections > 0: // the kernel closes connections to a dead host
			node.Works(service, ep.Addr)
		}
	}
	return connects
}

// ProbeSucceeded tells gossip that an endpoint works.
func (s *Source) ProbeSucceeded(addr string) { s.options.Node.Works(s.options.Service, addr) }
