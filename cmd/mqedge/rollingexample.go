package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/edge/admin"
)

// exampleTimeout limits the request for the edge's nodes. It only improves an error message, so that message must not wait long for it.
const exampleTimeout = 3 * time.Second

// explainMissingNodes prints "rolling-restart needs at least one NODE" ([rolling.ErrNoNodes]), and a command line with the running edge's
// nodes. If it learns of no nodes, it only returns the error, and [printUsageError] later adds the generic example from the help.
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
	ctx, cancel := context.WithTimeout(ctx, exampleTimeout)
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
