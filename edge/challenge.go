package edge

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/probe"
)

// Challenge tests the endpoints of a target with a wrong password. The other endpoints are tested only if the target accepts it, so the
// restart of a healthy node causes no failed login at another node.
func (c *control) Challenge(ctx context.Context, t intent.Target) (admin.Challenge, error) {
	const onlyThisEdge = true
	f, err := c.maintenance.Exchange().Fitness(ctx, t, onlyThisEdge, time.Now())
	if err != nil {
		return admin.Challenge{}, err
	}
	if f.Edges[0].State != maintenance.Complete {
		return admin.Challenge{}, errors.New("this edge is starting or being upgraded; try again in a moment")
	}
	endpoints := f.Edges[0].Endpoints
	targeted := c.challengeEach(ctx, endpoints, func(e maintenance.EndpointFitness) bool { return e.Targeted && !e.Gone })
	others := c.challengeEach(ctx, endpoints, func(e maintenance.EndpointFitness) bool {
		targetAccepts := slices.ContainsFunc(targeted, func(one admin.ChallengedEndpoint) bool {
			return one.Upstream == e.Upstream && one.Result == probe.ChallengeAccepted
		})
		// A drained node may be booting, and would then refuse everybody. A backup may be another cluster with other passwords.
		servesAsPrimary := !e.Backup && !e.Drained && !e.Down && !e.Gone
		return targetAccepts && servesAsPrimary && !e.Targeted
	})
	return admin.Challenge{Endpoints: append(targeted, others...)}, nil
}

// challengeEach challenges the selected endpoints at the same time. It omits empty results, which Send returns for upstreams outside
// [planner.challengeConfig].
func (c *control) challengeEach(
	ctx context.Context, endpoints []maintenance.EndpointFitness, selected func(maintenance.EndpointFitness) bool,
) []admin.ChallengedEndpoint {
	results := make([]admin.ChallengedEndpoint, len(endpoints))
	var all sync.WaitGroup
	for i, e := range endpoints {
		if !selected(e) {
			continue
		}
		all.Go(func() {
			result := c.challenger.Send(ctx, e.Upstream, e.Endpoint.Endpoint)
			results[i] = admin.ChallengedEndpoint{Endpoint: e.Endpoint, Targeted: e.Targeted, Result: result}
		})
	}
	all.Wait()
	return slices.DeleteFunc(results, func(e admin.ChallengedEndpoint) bool { return e.Result == "" })
}
