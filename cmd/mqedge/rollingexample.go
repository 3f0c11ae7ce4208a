package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/edge/admin"
)

// exampleWithin limits the request for the edge's nodes. It only improves an error message, so that message must not wait long for it.
const exampleWithin = 3 * time.Second

// explainMissingNodes reports a rolling-restart without nodes, and shows a command line with the nodes of the running edge. If no edge
// responds, or if it has no nodes, the error gets the example from the help instead.
func explainMissingNodes(cmd *cobra.Command, f *adminFlags) error {
	example := askForExample(cmd.Context(), f)
	if len(example.Nodes) == 0 {
		return fmt.Errorf("%w; mqedge status lists the nodes", rolling.ErrNoNodes)
	}
	errs := cmd.ErrOrStderr()
	err := reportNow(errs, &failure{exitUsage, fmt.Errorf("%w, and a command that restarts it", rolling.ErrNoNodes)})
	line := rollingCommandLine(cmd, example.Nodes, example.Command, givenFlags(cmd, "dry-run")...)
	printCommands(errs, "You can copy this line, which has this edge's nodes and restarts them one at a time:", admin.Printable(line))
	fmt.Fprintln(errs, example.Assumption)
	fmt.Fprintln(errs, "To restart EMQX in another way, change the command after --. To run only the checks, add --dry-run before --.")
	return err
}

// askForExample returns an example without nodes if the edge cannot be asked.
func askForExample(ctx context.Context, f *adminFlags) rolling.Example {
	ctx, cancel := context.WithTimeout(ctx, exampleWithin)
	defer cancel()
	c, err := f.client()
	if err != nil {
		return rolling.Example{}
	}
	s, err := c.Status(ctx)
	if err != nil {
		return rolling.Example{}
	}
	return rolling.ExampleFor(s, isLocal)
}
