package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
)

func newMembers() *cobra.Command {
	var f adminFlags
	var asJSON bool
	cmd := &cobra.Command{
		Use:        "members",
		Short:      "List the gossip members that a running mqedge knows",
		SuggestFor: []string{"nodes", "cluster", "peers"},
		Args:       takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				members, err := c.Members(ctx)
				if err != nil {
					return err
				}
				if asJSON {
					return printJSON(cmd.OutOrStdout(), members)
				}
				return terminal.RenderMembers(cmd.OutOrStdout(), members, time.Now(), terminalWidth())
			})
		},
	}
	f.add(cmd)
	jsonFlag(cmd, &asJSON)
	return cmd
}
