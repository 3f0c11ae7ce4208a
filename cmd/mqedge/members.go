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
		Long: `List the members of the gossip cluster that a running mqedge knows. Members are the
edges, which serve clients, and the agents, which announce EMQX nodes. Use the list to
check that all edges are alive before you drain a node.

An agent that you have stopped is listed as stopped, and one that has crashed or is cut
off as silent. In both cases, its endpoints stay in use while they respond.`,
		Example: "  mqedge members\n  mqedge members --admin 10.0.0.2:9901 --token-file /etc/mqedge/admin.token",
		Args:    takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.runRequest(func(ctx context.Context, c *admin.Client) error {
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
