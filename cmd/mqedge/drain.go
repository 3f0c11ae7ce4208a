package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
)

func newDrain() *cobra.Command {
	var f adminFlags
	var how admin.Drain
	var over time.Duration
	var host string
	var w wait
	cmd := &cobra.Command{
		Use:   "drain UPSTREAM ENDPOINT | --host HOST",
		Short: "Move clients away from an endpoint or a host",
		Long: `Stop new connections to an endpoint, and disconnect its clients gradually, so that
they connect to the others. ENDPOINT is an address or a name. With --host, this
applies to all endpoints of a host in all upstreams. HOST is an IP address, a host
name as in the endpoints' addresses, or a name of endpoints.

With --wait, the command returns when no edge has a client left there.

Exit codes: 0 success, 1 no answer or no such endpoint, 3 clients are left after
--timeout. The drain goes on then.`,
		SuggestFor:        []string{"disable", "evacuate"},
		Example:           "  mqedge drain emqx node2\n  mqedge drain --host 10.0.0.12 --over 5m --wait\n  mqedge enable --host 10.0.0.12",
		Args:              endpointOrHost(&host),
		ValidArgsFunction: f.complete(upstreamNames, endpointNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("over") {
				how.Over = &over
			}
			if w.timeout > 0 && !w.on {
				return errors.New("--timeout is how long --wait waits: write --wait --timeout 10m")
			}
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				if host == "" {
					on, err := c.Drain(ctx, args[0], args[1], how)
					if err != nil {
						return err
					}
					fmt.Fprintf(cmd.OutOrStdout(), "%s %s: draining%s\n", args[0], args[1], scope(on))
					return w.until(ctx, cmd, c, func(d admin.DrainedEndpoint) bool {
						return d.Upstream == args[0] && (d.Endpoint == args[1] || d.Name == args[1])
					})
				}
				result, err := c.DrainHost(ctx, host, how)
				if err != nil {
					return err
				}
				printHost(cmd.OutOrStdout(), result, "draining")
				return w.until(ctx, cmd, c, result.Has)
			})
		},
	}
	f.addToken(cmd)
	cmd.Flags().StringVar(&host, "host", "", "drain all endpoints of this `HOST`, in all upstreams")
	cmd.Flags().Var(seconds{&over}, "over", "disconnect its clients over this `TIME`, such as 30s, instead of drain.over")
	cmd.Flags().BoolVar(&how.Keep, "keep", false, "keep its clients until they disconnect")
	cmd.Flags().BoolVar(&how.Local, "local", false, "drain it on this edge only, not on all edges of the gossip cluster")
	cmd.Flags().BoolVar(&w.on, "wait", false, "return when no edge has a client left there")
	cmd.Flags().Var(seconds{&w.timeout}, "timeout", "wait no longer than this `TIME`")
	cmd.PreRunE = exclusive("over", "keep")
	f.completeFlag(cmd, "host", hostNames)
	return cmd
}

func newEnable() *cobra.Command {
	var f adminFlags
	var local bool
	var host string
	cmd := &cobra.Command{
		Use:               "enable UPSTREAM ENDPOINT | --host HOST",
		SuggestFor:        []string{"undrain", "resume", "restore"},
		Short:             "End the drain of an endpoint or a host",
		Example:           "  mqedge enable emqx node2\n  mqedge enable --host 10.0.0.12",
		Args:              endpointOrHost(&host),
		ValidArgsFunction: f.complete(upstreamNames, endpointNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.ask(func(ctx context.Context, c *admin.Client) error {
				if host != "" {
					result, err := c.EnableHost(ctx, host, local)
					if err != nil {
						return err
					}
					printHost(cmd.OutOrStdout(), result, "enabled")
					explainReturn(ctx, c, result.Upstreams()...)
					return nil
				}
				on, err := c.Enable(ctx, args[0], args[1], local)
				if err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%s %s: enabled%s\n", args[0], args[1], scope(on))
				explainReturn(ctx, c, args[0])
				return nil
			})
		},
	}
	f.addToken(cmd)
	cmd.Flags().StringVar(&host, "host", "", "enable all endpoints of this `HOST`, in all upstreams")
	cmd.Flags().BoolVar(&local, "local", false, "enable it on this edge only, even if others drain it")
	f.completeFlag(cmd, "host", hostNames)
	return cmd
}

// endpointOrHost requires either two arguments or the flag --host.
func endpointOrHost(host *string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case cmd.Flags().Changed("host") && *host == "":
			return errors.New("--host is empty")
		case cmd.Flags().Changed("host") && len(args) > 0:
			return fmt.Errorf("--host replaces UPSTREAM and ENDPOINT, found also %q", args[0])
		case !cmd.Flags().Changed("host") && len(args) < 2:
			return fmt.Errorf("%s needs UPSTREAM and ENDPOINT, or --host", cmd.Name())
		case len(args) > 2:
			return fmt.Errorf("%s takes UPSTREAM and ENDPOINT only, found also %q", cmd.Name(), args[2])
		}
		return nil
	}
}

func scope(on string) string {
	if on == "" {
		return ""
	}
	return " on " + on
}

func printHost(w io.Writer, h admin.HostDrain, done string) {
	for _, e := range h.Endpoints {
		name := ""
		if e.Name != "" {
			name = " (" + e.Name + ")"
		}
		fmt.Fprintf(w, "%s %s%s: %s%s\n", e.Upstream, e.Endpoint, name, done, scope(h.On))
	}
}
