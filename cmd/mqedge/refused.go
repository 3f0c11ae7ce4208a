package main

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/proxy/group"
)

func newRefused() *cobra.Command {
	var f adminFlags
	query := admin.RefusedQuery{Limit: 20}
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "refused [CLIENT_ID]",
		Short: "Show which clients could not connect, why, and how to fix it",
		Long: `Show the clients that a running mqedge did not serve, latest first, with the reason and
a remedy. If several attempts of a client failed for the same reason, they are shown as
one entry. CLIENT_ID and the filters work as in mqedge connections.

If a client fails before mqedge has read its CONNECT packet, for example in the TLS
handshake, its client id is unknown. Use --address to find such a client.`,
		Example: `  mqedge refused dev-7
  mqedge refused --by reason
  mqedge refused --address 203.0.113.7
  mqedge refused --address 10.0.0.0/24 --since 10m`,
		Args:              takesClientID,
		ValidArgsFunction: f.complete(refusedIDs),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			switch {
			case query.Limit < 1:
				return errors.New("--limit must be at least 1")
			case cmd.Flags().Changed("since") && query.Since <= 0:
				return errors.New("--since must be more than 0, such as 10m")
			}
			if query.Filter, err = parseFilter(cmd); err != nil {
				return err
			}
			by, err := parseGroupBy(cmd, forRefused)
			if err != nil {
				return err
			}
			return f.runRequest(func(ctx context.Context, c *admin.Client) error {
				if by != "" {
					return countRefused(ctx, c, cmd.OutOrStdout(), query, by, asJSON)
				}
				list, err := c.Refused(ctx, query)
				if err != nil {
					return err
				}
				if asJSON {
					return printJSON(cmd.OutOrStdout(), list)
				}
				return terminal.RenderRefused(cmd.OutOrStdout(), query, list, time.Now(), terminalWidth())
			})
		},
	}
	f.add(cmd)
	f.addFilters(cmd, amongRefused)
	f.addGroupBy(cmd, forRefused)
	cmd.Flags().StringVar(&query.Reason, "reason", "", "select clients that were refused for this `REASON`, such as tls_failed")
	cmd.Flags().Var(momentAgo{seconds{&query.Since}}, "since", "show only attempts since this `TIME`: a duration such as 10m, a time of day, or a date")
	cmd.Flags().IntVar(&query.Limit, "limit", query.Limit, "show at most this `NUMBER` of entries or groups")
	cmd.PreRunE = notEmpty("reason")
	jsonFlag(cmd, &asJSON)
	f.completeFlag(cmd, "reason", refusedValues(group.ByReason))
	return cmd
}

func countRefused(ctx context.Context, c *admin.Client, out io.Writer, query admin.RefusedQuery, by group.By, asJSON bool) error {
	groups, err := c.RefusedGroups(ctx, query, by)
	if err != nil {
		return err
	}
	if asJSON {
		return printJSON(out, groups)
	}
	return terminal.RenderRefusedGroups(out, query, groups, terminalWidth())
}
