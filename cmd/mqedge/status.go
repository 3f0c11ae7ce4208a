package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
)

func newStatus() *cobra.Command {
	var f adminFlags
	var asJSON, check bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of a running mqedge",
		Long: `Show the state of a running mqedge: first its problems, each with a remedy, and then
the listeners, endpoints, gossip members and certificates.`,
		SuggestFor: []string{"show", "info", "ps"},
		Example:    "  mqedge status\n  mqedge status --check",
		Args:       takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := f.runRequest(func(ctx context.Context, c *admin.Client) error {
				s, err := c.Status(ctx)
				if check {
					return checkStatus(cmd.OutOrStdout(), s, f.origin.explain(err))
				}
				if err != nil {
					return err
				}
				if asJSON {
					return printJSON(cmd.OutOrStdout(), s)
				}
				return terminal.Render(cmd.OutOrStdout(), s, terminalWidth())
			})
			if check && errors.Is(err, errNoAddress) {
				return checkStatus(cmd.OutOrStdout(), admin.Status{}, err)
			}
			return err
		},
	}
	f.add(cmd)
	jsonFlag(cmd, &asJSON)
	cmd.Flags().BoolVar(&check, "check", false, "print only the problems, and exit like a Nagios plugin: 0 for no problems, 1 for warnings, 2 for a critical problem or if mqedge does not respond")
	cmd.MarkFlagsMutuallyExclusive("check", "json")
	return cmd
}

// checkStatus reports a status, or the error of requesting it, as a monitoring plugin does. Monitoring systems read only standard output.
func checkStatus(out io.Writer, s admin.Status, failed error) error {
	text, result := terminal.Check(s)
	if failed != nil {
		text, result = terminal.CheckLine("MQEDGE CRITICAL - "+failed.Error()), terminal.CheckCritical
	}
	if _, err := io.WriteString(out, text); err != nil || result == terminal.CheckOK {
		return err
	}
	return &failure{code: result}
}

func newHealth() *cobra.Command {
	var f adminFlags
	var live, asJSON bool
	cmd := &cobra.Command{
		Use:        "health",
		Short:      "Exit with 0 if a running mqedge accepts connections",
		SuggestFor: []string{"healthcheck", "ready", "ping"},
		Long: `Check whether a running mqedge is ready for clients, as /readyz does. The command exits
with 0 if mqedge accepts connections, so you can use it as a container's health check.`,
		Example: "  mqedge health\n  mqedge health --live",
		Args:    takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.runRequest(func(ctx context.Context, c *admin.Client) error {
				ask, good := c.Health, "ready"
				if live {
					ask, good = c.Live, "alive"
				}
				err := ask(ctx)
				why, notReady := errors.AsType[*admin.NotReadyError](err)
				if asJSON && (err == nil || notReady) {
					return errors.Join(printJSON(cmd.OutOrStdout(), newHealthReport(why)), err)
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
	cmd.Flags().BoolVar(&live, "live", false, "for liveness probes: succeed as long as the process responds, even if it is shutting down, has no endpoint or is short of memory")
	return cmd
}

// healthReport is what health prints as JSON.
type healthReport struct {
	Healthy bool   `json:"healthy"`
	Reason  string `json:"reason"` // why not
}

// newHealthReport takes nil for a healthy process.
func newHealthReport(notReady *admin.NotReadyError) healthReport {
	if notReady != nil {
		return healthReport{Reason: notReady.Reason}
	}
	return healthReport{Healthy: true}
}
