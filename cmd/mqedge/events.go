package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/terminal"
)

func newEvents() *cobra.Command {
	var f adminFlags
	var asJSON bool
	cmd := &cobra.Command{
		Use:        "events",
		Short:      "List the latest events: reloads, failures, drains and so on",
		SuggestFor: []string{"log", "logs", "journal"},
		Long: `List the latest events of a running mqedge, the oldest first. They are the lines
of its log from level info on, without repetitions.`,
		Args: takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				list, err := c.Events(ctx, 0)
				if err != nil {
					return err
				}
				if asJSON {
					return printJSON(cmd.OutOrStdout(), list)
				}
				return terminal.RenderEvents(cmd.OutOrStdout(), list, terminalWidth())
			})
		},
	}
	f.add(cmd)
	jsonFlag(cmd, &asJSON)
	return cmd
}
