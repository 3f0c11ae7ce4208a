package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/terminal"
)

func newStatus() *cobra.Command {
	var f adminFlags
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of a running mqedge",
		Long: `Show the listeners, endpoints, gossip members and certificates of a running mqedge,
and how many clients were refused and why. The first lines report a failed reload or
upgrade, and other lasting problems such as a list file that cannot be used.`,
		SuggestFor: []string{"show", "info", "ps"},
		Args:       takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				s, err := c.Status(ctx)
				if err != nil {
					return err
				}
				if asJSON {
					return printJSON(cmd.OutOrStdout(), s)
				}
				return terminal.Render(cmd.OutOrStdout(), s, terminalWidth())
			})
		},
	}
	f.add(cmd)
	jsonFlag(cmd, &asJSON)
	return cmd
}

func newHealth() *cobra.Command {
	var f adminFlags
	var live, asJSON bool
	cmd := &cobra.Command{
		Use:        "health",
		Short:      "Exit with 0 if a running mqedge accepts connections",
		SuggestFor: []string{"healthcheck", "ready", "ping"},
		Args:       takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				ask, good := c.Health, "ready"
				if live {
					ask, good = c.Live, "alive"
				}
				err := ask(ctx)
				_, notReady := errors.AsType[*admin.NotReadyError](err)
				if asJSON && (err == nil || notReady) {
					return errors.Join(printJSON(cmd.OutOrStdout(), newHealthReport(err)), err)
				}
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(cmd.OutOrStdout(), good)
				return err
			})
		},
	}
	f.add(cmd)
	jsonFlag(cmd, &asJSON)
	cmd.Flags().BoolVar(&live, "live", false, "check only that the process responds, even if it drains, has no endpoint or is short of memory (for liveness probes)")
	return cmd
}

// healthReport is what health prints as JSON.
type healthReport struct {
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason"` // why not
}

func newHealthReport(err error) healthReport {
	if err != nil {
		return healthReport{Reason: strings.TrimPrefix(err.Error(), "not ready: ")}
	}
	return healthReport{Healthy: true}
}
