package main

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
)

func newReconnects() *cobra.Command {
	var f adminFlags
	var clientID string
	var limit int
	var asJSON bool
	cmd := &cobra.Command{
		Use:        "reconnects [CLIENT_ID]",
		SuggestFor: []string{"duplicates", "flapping"},
		Short:      "Find devices that share a client id or reconnect in a loop",
		Long: `Show the MQTT client ids that reconnect unusually often, with their addresses and the
likely cause, such as two devices with the same id. The command also lists IP addresses
that make many short connections with changing ids. CLIENT_ID is short for --client-id.

If 10 connections of a client id end within 5 minutes, the id is listed for an hour.
Refused connections and those that mqedge has closed do not count. mqedge only reports
these clients, and does not block them.

Each edge knows only its own connections, so run the command on every edge.`,
		Example: `  mqedge reconnects
  mqedge reconnects dev-7 --json`,
		Args:              takesClientID,
		ValidArgsFunction: f.complete(reconnectingIDs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 1 {
				return errors.New("--limit must be at least 1")
			}
			return f.runRequest(func(ctx context.Context, c *admin.Client) error {
				report, err := c.Reconnects(ctx, clientID, limit)
				if err != nil {
					return err
				}
				if asJSON {
					return printJSON(cmd.OutOrStdout(), report)
				}
				return terminal.RenderReconnects(cmd.OutOrStdout(), report, time.Now(), terminalWidth())
			})
		},
	}
	f.add(cmd)
	cmd.Flags().StringVar(&clientID, "client-id", "", "show only this MQTT client `ID`")
	cmd.Flags().IntVar(&limit, "limit", 20, "show at most this `NUMBER` of client ids, and at most as many addresses")
	jsonFlag(cmd, &asJSON)
	f.completeFlag(cmd, "client-id", reconnectingIDs)
	return cmd
}

func reconnectingIDs(ctx context.Context, c *admin.Client, _ []string, _ string) ([]candidate, error) {
	report, err := c.Reconnects(ctx, "", 0)
	var ids []candidate
	for _, client := range report.Clients {
		ids = append(ids, candidate{client.ID(), string(client.Pattern)})
	}
	return ids, err
}
