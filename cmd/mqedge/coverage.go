package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/shellword"
)

// coverageWarnings name the edges that a shared command has missed. A shared command, such as a drain, spreads to the other
// edges by gossip, and must not print "on all edges" if one is cut off.
//
// The warnings change neither the exit code nor the JSON, because scripts must keep working while a crashed edge stays unreachable. Only
// `drain --wait` fails then, because its success tells the operator to stop a node.
type coverageWarnings struct {
	warnings []string
}

// collect sets the warnings from the edge's status. It ignores an error, because the command itself has succeeded.
func (v *coverageWarnings) collect(ctx context.Context, c *admin.Client) {
	if s, err := c.Status(ctx); err == nil && s.Drains.On == maintenance.AllEdges {
		v.warnings = warningsFor(s)
	}
}

// updateAfterWait collects the warnings again, because an edge may have returned or been forgotten during `drain --wait`. It omits the
// edges that the wait has reported as silent.
func (v *coverageWarnings) updateAfterWait(ctx context.Context, c *admin.Client, result maintenance.Summary) {
	if len(v.warnings) == 0 {
		return
	}
	s, err := c.Status(ctx)
	if err != nil {
		return
	}
	silent := result.Hosts[maintenance.Silent]
	if len(silent) > 0 {
		s.Attention = nil // That this edge is alone adds nothing.
	}
	s.Drains.Unreachable = slices.DeleteFunc(s.Drains.Unreachable, func(host string) bool { return slices.Contains(silent, host) })
	v.warnings = warningsFor(s)
}

// actualScope corrects the text in [maintenance.Outcome].On: "all edges" becomes "only some edges" if the command has missed an edge.
func (v *coverageWarnings) actualScope(ctx context.Context, c *admin.Client, on string) string {
	if on != maintenance.AllEdges {
		return on
	}
	if v.collect(ctx, c); len(v.warnings) > 0 {
		return "only some edges"
	}
	return on
}

// printWarnings writes the warnings to w as the last lines of a command that ends with err. The result has the exit code of err.
func (v *coverageWarnings) printWarnings(cmd *cobra.Command, w io.Writer, err error) error {
	f, isFailure := errors.AsType[*failure](err)
	alreadyPrinted := isFailure && f.err == nil
	if err != nil && !alreadyPrinted && len(v.warnings) > 0 {
		err = reportNow(cmd.ErrOrStderr(), err)
	}
	for _, text := range v.warnings {
		fmt.Fprintln(w, "warning:", admin.Printable(text))
	}
	return err
}

// runShared is like [adminFlags.runRequest], but prints v's warnings at the end. With --json, they go to standard error.
func (f *adminFlags) runShared(v *coverageWarnings, request func(context.Context, *admin.Client) error) error {
	w := f.cmd.OutOrStdout()
	if asJSON, _ := f.cmd.Flags().GetBool("json"); asJSON { // The error only says that the command has no such flag.
		w = f.cmd.ErrOrStderr()
	}
	return f.runRequest(func(ctx context.Context, c *admin.Client) error { return v.printWarnings(f.cmd, w, request(ctx, c)) })
}

// warningsFor returns a warning for each edge that does not follow the commands of the edge with this status.
func warningsFor(s admin.Status) (warnings []string) {
	for _, host := range s.Drains.Independent {
		warnings = append(warnings, fmt.Sprintf("edge %s is not covered, because its gossip.share lacks drains; repeat the command there", host))
	}
	for _, host := range s.Drains.Unreachable {
		warnings = append(warnings, fmt.Sprintf("edge %s is not covered, because gossip could not reach it; if it still serves clients, "+
			"repeat the command there; if it is gone for good, run: mqedge forget %s", host, shellword.Quote(host)))
	}
	// An edge that has started while it was cut off may not know the names of the others. Its problem of being alone is outdated once
	// another member is alive.
	seesLiveMember := slices.ContainsFunc(s.Members, func(m gossip.Member) bool { return m.Alive && !m.Self })
	if len(warnings) == 0 && !seesLiveMember && slices.ContainsFunc(s.Attention, gossip.MeansAlone) {
		return []string{"no other edge is covered, because no member in gossip.join responds; repeat the command on each edge that serves clients"}
	}
	return warnings
}
