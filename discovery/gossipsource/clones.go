package gossipsource

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/slicesx"
)

const (
	// cloneInterval is the pause between two searches for clones.
	cloneInterval = 4 * time.Second
	// cloneTimeout limits a probe. It is below EMQX's proxy_protocol_timeout, as probe.Ping requires.
	cloneTimeout = 2 * time.Second
	// maxCloneProbes limits the concurrent probes, since a whole fleet may have the same agent configuration.
	maxCloneProbes = 32
	// maxNamedHosts limits the hosts that a problem names.
	maxNamedHosts = 10
)

// clones finds the node names that several hosts use at the same time, as after an agent's file was copied.
//
// Announcements alone cannot tell a clone from a node that has moved: the previous agent may still announce it, and a pool without checks
// or clients does not notice that it is gone. So a host counts only if it responds to a probe. Nothing is probed while names are unique.
type clones struct {
	upstream string
	nodes    func() map[string][]host
	prober   balancer.Prober

	mu    sync.Mutex
	found []problem.Problem
}

// run searches for clones until ctx ends.
func (c *clones) run(ctx context.Context) {
	for beat.Sleep(ctx, beat.Until(cloneInterval)) {
		c.search(ctx)
	}
}

// problems returns the result of the latest search.
func (c *clones) problems() []problem.Problem {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.found
}

func (c *clones) search(ctx context.Context) {
	var found []problem.Problem
	for node, hosts := range c.nodes() {
		hosts = withoutRetired(hosts)
		if len(hosts) < 2 {
			continue
		}
		if labels := c.responding(ctx, hosts); len(labels) > 1 {
			found = append(found, c.describe(node, labels))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found = found
}

// withoutRetired leaves out the hosts that were drained in favour of another one. If all are drained, it keeps them, because draining
// the shared node name drains every host.
func withoutRetired(hosts []host) []host {
	serving := slicesx.Filter(hosts, func(h host) bool {
		return slices.ContainsFunc(h.endpoints, func(e balancer.EndpointStatus) bool { return !e.Drained })
	})
	if len(serving) == 0 {
		return hosts
	}
	return serving
}

// responding returns the labels of the hosts on which an endpoint responds.
func (c *clones) responding(ctx context.Context, hosts []host) []string {
	labels := make([]string, len(hosts))
	slots := make(chan struct{}, maxCloneProbes)
	var probes sync.WaitGroup
	for i, h := range hosts {
		slots <- struct{}{}
		probes.Go(func() {
			defer func() { <-slots }()
			if slices.ContainsFunc(h.endpoints, func(e balancer.EndpointStatus) bool { return e.Up && c.responds(ctx, e.Address) }) {
				labels[i] = h.label
			}
		})
	}
	probes.Wait()
	return slices.DeleteFunc(labels, func(label string) bool { return label == "" })
}

func (c *clones) responds(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, cloneTimeout)
	defer cancel()
	return c.prober.Probe(ctx, addr) == nil
}

func (c *clones) describe(node string, hosts []string) problem.Problem {
	named := strings.Join(hosts[:min(len(hosts), maxNamedHosts)], ", ")
	if more := len(hosts) - maxNamedHosts; more > 0 {
		named += fmt.Sprintf(" and %d more", more)
	}
	message := fmt.Sprintf("upstream %s: %d hosts announce node %s, so they are drained and checked as one: %s", c.upstream, len(hosts), node, named)
	// This is not the node's own subject, which a drain would silence just when the shared name does harm.
	subject := "node name " + node + " of " + c.upstream
	return problem.New(problem.NodeDuplicated, subject, message)
}
