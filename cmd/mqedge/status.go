package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/terminal"
	"github.com/mqedge/mqedge/configs"
)

// adminFlags are the flags of all commands that contact a running mqedge.
type adminFlags struct{ addr, tokenFile string }

func (f *adminFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.addr, "admin", configs.Default().Admin.Bind, "the admin `ADDRESS` of the running mqedge, as in admin.bind")
}

func (f *adminFlags) addToken(cmd *cobra.Command) {
	f.add(cmd)
	cmd.Flags().StringVar(&f.tokenFile, "token-file", "", "the `FILE` with the token, as in admin.token_file")
}

func (f *adminFlags) client() (*admin.Client, error) {
	addr := strings.TrimSuffix(strings.TrimPrefix(f.addr, "http://"), "/") // as copied from the dashboard
	if _, err := strconv.Atoi(addr); err == nil || strings.Contains(addr, "/") {
		return nil, &failure{exitUsage, fmt.Errorf("--admin %s: write HOST:PORT, such as %s", f.addr, configs.Default().Admin.Bind)}
	}
	c := admin.NewClient(addr)
	if f.tokenFile != "" {
		token, err := os.ReadFile(f.tokenFile)
		if err != nil {
			return nil, err
		}
		c.Token = strings.TrimSpace(string(token))
	}
	return c, nil
}

// ask runs a request until Ctrl-C cancels it.
func (f *adminFlags) ask(request func(context.Context, *admin.Client) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c, err := f.client()
	if err == nil {
		err = request(ctx, c)
	}
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if err != nil {
		return &failure{code: exitFailed, err: err}
	}
	return nil
}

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
