package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
)

func newEnable() *cobra.Command {
	var f adminFlags
	var covered coverage
	var local bool
	var host string
	cmd := &cobra.Command{
		Use:               "enable NODE | [UPSTREAM] ENDPOINT | --host HOST",
		SuggestFor:        []string{"undrain", "resume", "restore"},
		Short:             "Stop draining a node, an endpoint or a host",
		Example:           "  mqedge enable emqx node2\n  mqedge enable --host 10.0.0.12",
		Args:              endpointOrHost(&host),
		ValidArgsFunction: f.complete(upstreamsAndNodes, endpointNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.askEdges(&covered, func(ctx context.Context, c *admin.Client) error {
				t := targetOf(host, args)
				change, err := c.Enable(ctx, t, local)
				if err != nil {
					return err
				}
				change.On = covered.narrow(ctx, c, change.On)
				printChange(cmd.OutOrStdout(), t, change, "enabled")
				warnUnsaved(cmd.ErrOrStderr(), change.Unsaved)
				explainReturn(ctx, c, change, cmd.ErrOrStderr())
				return nil
			})
		},
	}
	f.add(cmd)
	cmd.Flags().StringVar(&host, "host", "", "enable all endpoints of this `HOST`, in all upstreams")
	cmd.Flags().BoolVar(&local, "local", false, "enable it on this edge only, even if other edges still drain it")
	f.completeFlag(cmd, "host", hostNames)
	return cmd
}

// explainReturn says which of the enabled endpoints are gone or not up, and how clients return to the others unless they do by themselves.
func explainReturn(ctx context.Context, c *admin.Client, enabled admin.Change, errs io.Writer) {
	s, err := c.Status(ctx)
	if err != nil {
		return // the command has succeeded all the same
	}
	var returning []string
	for _, one := range enabled.Endpoints {
		e, found := s.Endpoint(one.Upstream, one.Endpoint)
		addressReused := one.Name != "" && e.Name != one.Name || one.Node != "" && e.Node != one.Node
		switch {
		case !found || addressReused:
			fmt.Fprintln(errs, admin.Printable(fmt.Sprintf(
				"note: %s %s is gone from this edge or unknown to it, and gets no clients here until it is listed or discovered",
				one.Upstream, strings.TrimSpace(cmp.Or(one.Node, one.Name)+" "+one.Endpoint))))
		case !e.State.InService():
			state := "is still " + string(e.State)
			if e.State == admin.Withheld {
				state = "is withheld until it passes its checks"
			}
			fmt.Fprintln(errs, admin.Printable(fmt.Sprintf("note: %s %s %s: %s", one.Upstream, e.Label(), state, e.Reason)))
		case isOnSilentHost(e.Address, s.Members):
			fmt.Fprintln(errs, admin.Printable(fmt.Sprintf("note: %s %s gets clients only if it still runs; gossip cannot reach its host", one.Upstream, e.Label())))
		default:
			returning = append(returning, one.Upstream)
		}
	}
	for i, name := range admin.Staying(s, returning...) {
		if i == 0 {
			fmt.Fprintln(errs, "The endpoint gets clients as they reconnect.")
		}
		fmt.Fprintf(errs, "To move connected clients now: mqedge rebalance %s\n", name)
	}
}

// isOnSilentHost reports whether the host of an endpoint has a dead gossip member, and no live one. Without active checks, the state of a
// drained endpoint does not show that its host is gone.
func isOnSilentHost(address string, members []gossip.Member) (silent bool) {
	for _, m := range members {
		if m.Left || !balancer.IsOnHost(address, m.Addr.Addr().String()) {
			continue
		}
		if m.Alive {
			return false
		}
		silent = true
	}
	return silent
}
