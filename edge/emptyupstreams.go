package edge

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// firstDiscovery is how long the response to a reload waits for an empty upstream. A source that the reload has added reports its
	// endpoints only a moment later.
	firstDiscovery = time.Second
	// discoveryPoll is how often the upstreams are checked meanwhile.
	discoveryPoll = 20 * time.Millisecond
)

// emptyUpstreams returns the names of the upstreams that a listener uses, and that have no endpoints.
func (g *generation) emptyUpstreams() []string {
	return slices.DeleteFunc(g.usedUpstreams(), func(name string) bool { return len(g.upstreams[name].pool.Members()) > 0 })
}

// awaitEndpoints returns when no upstream is empty, or after firstDiscovery.
func (g *generation) awaitEndpoints(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstDiscovery)
	defer cancel()
	for ctx.Err() == nil && len(g.emptyUpstreams()) > 0 {
		beat.Sleep(ctx, discoveryPoll)
	}
}

// emptyUpstreamWarnings is for the operator who has just reloaded, and would otherwise learn of the outage from an alert.
func (g *generation) emptyUpstreamWarnings() (warnings []string) {
	for _, name := range g.emptyUpstreams() {
		effect, remedy := "its new clients are refused", "check its service discovery"
		if g.protocols[name] == "grpc" {
			effect = "its calls reach no server"
		}
		if service := g.config.Upstreams[name].Gossip; service != "" {
			remedy = "check the agents that should announce the service " + service
		}
		warnings = append(warnings,
			fmt.Sprintf("warning: upstream %s has no endpoints, so %s until one is discovered: list its endpoints, or %s", name, effect, remedy))
	}
	return warnings
}
