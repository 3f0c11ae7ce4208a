package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/fitness"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// plan checks all nodes before the first is drained, so that a mistake in the last argument does not leave a cluster half upgraded.
//
// Only a node's device upstreams, which contain the node and serve MQTT clients, must stay fit. [fitness.Split] separates them from the
// other upstreams, whose faults cause only warnings.
func (r *rollingRestart) plan(ctx context.Context, cmd *cobra.Command, c *admin.Client) (restarts []*nodeRestart, err error) {
	var earlier, warnings []string
	for i, node := range r.nodes {
		n := &nodeRestart{
			cmd: cmd, client: c, drain: r.drain, command: r.command.For(node),
			position: fmt.Sprintf("[%d/%d]", i+1, len(r.nodes)), resumes: r.resume && i == 0,
		}
		if err := n.command.LookUp(); err != nil {
			return nil, fmt.Errorf("the command cannot be run: %w", err)
		}
		if n.target, n.name, err = findNode(ctx, c, node.Name); err != nil {
			return nil, err
		}
		if slices.Contains(earlier, n.name) {
			return nil, &failure{exitUsage, fmt.Errorf("node %s is listed twice", admin.Printable(n.name))}
		}
		report, err := watchFitness(c, n.target, onAllEdges).fetchWithRetry(ctx)
		if err != nil {
			return nil, err
		}
		deviceUpstreams, _ := fitness.Split(report)
		n.cluster = fitness.Cluster{Start: deviceUpstreams, Ignored: r.ignored}
		if err := n.checkBeforeDrain(deviceUpstreams, earlier); err != nil {
			return nil, err
		}
		// An endpoint without the configuration key `node` may be another port of this node, which the drain would miss.
		if found := n.cluster.Doubtful(report); len(found) > 0 {
			return nil, fmt.Errorf("the restart of %s may disconnect the clients of %s; set the key node on each such endpoint and reload, "+
				"or add --ignore ADDRESS if it is another server", admin.Printable(n.name), found)
		}
		restarts, earlier = append(restarts, n), append(earlier, n.name)
		warnings = append(warnings, r.warningsAbout(n.name, report)...)
	}
	warnings = append(warnings, hookWarnings(ctx, c, restarts)...)
	for i, text := range warnings {
		if !slices.Contains(warnings[:i], text) {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", admin.Printable(text))
		}
	}
	return restarts, nil
}

// findNode returns the node that an operator has named, and its full name. An endpoint stands for its whole node, because a restart
// closes all ports.
func findNode(ctx context.Context, c *admin.Client, typed string) (t intent.Target, name string, err error) {
	report, err := watchFitness(c, intent.Target{Node: typed}, onThisEdge).fetchWithRetry(ctx)
	if mayBeEndpoint := exitCodeOf(err) == exitFailed; mayBeEndpoint { // "No such node" has no exit code of its own.
		nodeErr := err
		if report, err = watchFitness(c, intent.Target{Endpoint: typed}, onThisEdge).fetchWithRetry(ctx); err != nil {
			return t, "", nodeErr
		}
	}
	if err != nil {
		return t, "", err
	}
	deviceUpstreams, _ := fitness.Split(report)
	thisEdge := deviceUpstreams.Edges[0]
	endpoints := fitness.Targeted(thisEdge)
	if len(endpoints) == 0 {
		return t, "", errors.New(typed + " is in no upstream for MQTT clients; restart other servers between `mqedge drain --unless-last --wait` " +
			"and `mqedge enable --wait`")
	}
	if report.Node != "" {
		return intent.Target{Node: report.Node}, report.Node, nil
	}
	e := endpoints[0]
	if e.Node != "" {
		return intent.Target{Node: e.Node}, e.Node, nil
	}
	return intent.Target{Upstream: e.Upstream, Endpoint: e.Endpoint.Endpoint}, fitness.NameOf(e), nil
}

// warningsAbout returns the risks that do not prevent the restart of a node.
func (r *rollingRestart) warningsAbout(node string, report maintenance.Fitness) (warnings []string) {
	if report.Alone {
		warnings = append(warnings, "only this edge is covered, because it does not use gossip: the clients of other edges are disconnected, "+
			"and of the hooks that another process serves, only authentication is checked")
	}
	if report.Node == "" {
		warnings = append(warnings, node+" has no key node, so the clients of any other port of its node are disconnected")
	}
	if len(r.nodes) > 1 && !r.command.HasPlaceholder() {
		warnings = append(warnings, "the command has no {}, so it is the same for every node")
	}
	deviceUpstreams, others := fitness.Split(report)
	for _, e := range deviceUpstreams.Edges {
		if len(e.Endpoints) == 0 {
			warnings = append(warnings, fmt.Sprintf("edge %s has no node %s; if it has another name there, its clients may be disconnected", e.Edge, node))
		}
	}
	for _, finding := range fitness.Emptied(others) {
		warnings = append(warnings, "while "+node+" restarts, "+finding)
	}
	if found := (fitness.Cluster{Ignored: r.ignored}).UnfitOthers(others); len(found) > 0 {
		warnings = append(warnings, "in other upstreams, which do not stop the restart: "+found.String())
	}
	return warnings
}

// hookWarnings returns a warning for each EMQX node that lacks its hooks, but is not matched to an endpoint that could count as unfit.
func hookWarnings(ctx context.Context, c *admin.Client, restarts []*nodeRestart) (warnings []string) {
	s, err := c.Status(ctx)
	if err != nil {
		return nil // The next request reports that.
	}
	affected, _ := affectedUpstreams(restarts)
	for _, u := range s.Upstreams {
		if !slices.Contains(affected, u.Name) {
			continue
		}
		for _, n := range u.UnmatchedNodes {
			warnings = append(warnings, "EMQX node "+n.Node+" lacks its hooks, and its endpoint is unknown; see mqedge status")
		}
	}
	return warnings
}

// remoteUpstream is an upstream that only other edges have. edge names one of those edges.
type remoteUpstream struct{ name, edge string }

// affectedUpstreams returns the device upstreams that contain one of the nodes.
func affectedUpstreams(restarts []*nodeRestart) (here []string, elsewhere []remoteUpstream) {
	for _, n := range restarts {
		thisEdge := n.cluster.Start.Edges[0]
		for _, e := range thisEdge.Endpoints {
			here = append(here, e.Upstream)
		}
	}
	slices.Sort(here)
	here = slices.Compact(here)
	listed := slices.Clone(here)
	for _, n := range restarts {
		otherEdges := n.cluster.Start.Edges[1:]
		for _, edge := range otherEdges {
			for _, e := range edge.Endpoints {
				if !slices.Contains(listed, e.Upstream) {
					listed = append(listed, e.Upstream)
					elsewhere = append(elsewhere, remoteUpstream{name: e.Upstream, edge: edge.Edge})
				}
			}
		}
	}
	return here, elsewhere
}
