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

// coverage keeps a command from claiming edges that it has not reached. It changes only the text: after an edge has crashed, scripts depend
// on the exit codes and the JSON.
type coverage struct {
	warnings []string
}

// check notes the edges that a shared command misses now.
func (v *coverage) check(ctx context.Context, c *admin.Client) {
	if s, err := c.Status(ctx); err == nil && s.Drains.On == maintenance.AllEdges { // After an error, the command has succeeded all the same.
		v.warnings = missedEdges(s)
	}
}

// narrow takes the edges for which a command was meant, as in [maintenance.Outcome].On, and returns those to which it applies.
func (v *coverage) narrow(ctx context.Context, c *admin.Client, on string) string {
	if on != maintenance.AllEdges {
		return on
	}
	if v.check(ctx, c); len(v.warnings) > 0 {
		return "only some edges"
	}
	return on
}

// conclude writes the warnings to w as the last lines of a command that ends with err. The result has the exit code of err.
func (v *coverage) conclude(cmd *cobra.Command, w io.Writer, err error) error {
	f, isFailure := errors.AsType[*failure](err)
	reported := err == nil || isFailure && f.err == nil
	if !reported && len(v.warnings) > 0 {
		err = reportNow(cmd.ErrOrStderr(), err)
	}
	for _, text := range v.warnings {
		fmt.Fprintln(w, "warning:", admin.Printable(text))
	}
	return err
}

// askEdges is ask for a command that may be meant for all edges. The warnings follow its text, but never its JSON.
func (f *adminFlags) askEdges(v *coverage, request func(context.Context, *admin.Client) error) error {
	w := f.cmd.OutOrStdout()
	if asJSON, _ := f.cmd.Flags().GetBool("json"); asJSON { // The error only says that the command has no such flag.
		w = f.cmd.ErrOrStderr()
	}
	return f.ask(func(ctx context.Context, c *admin.Client) error { return v.conclude(f.cmd, w, request(ctx, c)) })
}

// missedEdges returns a warning for each edge that does not follow the commands of the edge with this status.
func missedEdges(s admin.Status) (warnings []string) {
	for _, host := range s.Drains.Independent {
		warnings = append(warnings, fmt.Sprintf("edge %s is not covered, because its gossip.share lacks drains; repeat the command there", host))
	}
	for _, host := range s.Drains.Unreachable {
		warnings = append(warnings, fmt.Sprintf("edge %s is not covered, because gossip could not reach it; if it still serves clients, "+
			"repeat the command there; if it is gone for good, run: mqedge forget %s", host, shellword.Quote(host)))
	}
	// An edge that has started while it was cut off may not know the names of the others.
	hasJoinedSince := slices.ContainsFunc(s.Members, func(m gossip.Member) bool { return m.Alive && !m.Self })
	if len(warnings) == 0 && !hasJoinedSince && slices.ContainsFunc(s.Attention, gossip.MeansAlone) {
		return []string{"no other edge is covered, because no member in gossip.join responds; repeat the command on each edge that serves clients"}
	}
	return warnings
}
