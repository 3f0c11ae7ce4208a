package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/cmd/mqedge/fitness"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

func newEnable() *cobra.Command {
	var f adminFlags
	var e enable
	var host string
	cmd := &cobra.Command{
		Use:        "enable NODE | [UPSTREAM] ENDPOINT | --host HOST",
		SuggestFor: []string{"undrain", "resume", "restore"},
		Short:      "Stop draining a node, an endpoint or a host",
		Long: `End the drain of a node, an endpoint or a host, so that it gets new clients again.

With --wait, the node stays drained until every edge finds it fit for clients. A fit
node passes its health checks, exchanges test messages with another node (the delivery
check), and shows no sign that it lacks its ExHook hooks. Checks that you have not
configured are skipped. A node is not fit if it accepts a wrong password that the other
nodes refuse.

A hook server is fit once it is connected and has answered OnProviderLoaded, the call
in which a server registers its hooks.

The exit codes are the same as for mqedge drain.`,
		Example:           "  mqedge enable emqx node2\n  mqedge enable node2 --wait --timeout 5m\n  mqedge enable --host 10.0.0.12",
		Args:              endpointOrHost(&host),
		ValidArgsFunction: f.complete(upstreamsAndNodes, endpointNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			if e.timeout > 0 && !e.waits {
				return errTimeoutWithoutWait
			}
			return f.runShared(&e.missedEdges, func(ctx context.Context, c *admin.Client) error {
				return e.run(ctx, cmd, c, targetOf(host, args))
			})
		},
	}
	f.add(cmd)
	cmd.Flags().StringVar(&host, "host", "", "enable all endpoints of this `HOST`, in all upstreams")
	cmd.Flags().BoolVar(&e.local, "local", false, "end the drain on this edge only, even if other edges still drain the endpoint")
	cmd.Flags().BoolVar(&e.waits, "wait", false, "wait until the node or endpoint passes its checks, and only then end the drain")
	cmd.Flags().Var(seconds{&e.timeout}, "timeout", timeoutUsage)
	f.completeFlag(cmd, "host", hostNames)
	return cmd
}

type enable struct {
	local, waits bool
	timeout      time.Duration // Zero means no limit.

	missedEdges coverageWarnings
}

func (e *enable) run(ctx context.Context, cmd *cobra.Command, c *admin.Client, t intent.Target) error {
	errs := cmd.ErrOrStderr()
	watch := watchFitness(c, t, e.local)
	if e.waits {
		if err := e.awaitFit(ctx, watch, newPasswordCheck(c, t), errs); err != nil {
			return withConsequence(err, "nothing was enabled")
		}
	}
	change, err := c.Enable(ctx, t, e.local)
	if err != nil {
		return err
	}
	change.On = e.missedEdges.actualScope(ctx, c, change.On)
	printChange(cmd.OutOrStdout(), t, change, "enabled")
	warnUnsaved(errs, change.Unsaved)
	if e.waits { // A script drains the next node at once, so the other edges must know by then.
		if err := watch.awaitNoFindings(ctx, fitness.Drained, maxSilence, io.Discard); err != nil {
			return withConsequence(err, "this edge has enabled it, but a drain with --local ends only on its own edge")
		}
	}
	printNotesAfterEnable(ctx, cmd, c, change)
	return nil
}

func (e *enable) awaitFit(ctx context.Context, watch fitnessWatch, passwords *passwordCheck, errs io.Writer) error {
	report, _, err := watch.fetchOnce(ctx)
	if exitCodeOf(err) == exitFailed { // A wrong name or address is not worth waiting for.
		return err
	}
	if found := fitness.Unchecked(report); len(found) > 0 {
		fmt.Fprintf(errs, "warning: %s, so --wait cannot tell whether that works\n", found)
	}
	began := time.Now()
	unfitOrUnproven := func(f maintenance.Fitness) fitness.Findings {
		if found := fitness.Unfit(f); len(found) > 0 {
			return found
		}
		return fitness.Unproven(f, time.Since(began))
	}
	return passwords.await(ctx, watch, unfitOrUnproven, e.timeout, errs)
}

// printNotesAfterEnable says which of the enabled endpoints are gone or not up, and suggests a rebalance where that is not automatic.
func printNotesAfterEnable(ctx context.Context, cmd *cobra.Command, c *admin.Client, enabled admin.Change) {
	errs := cmd.ErrOrStderr()
	s, err := c.Status(ctx)
	if err != nil {
		return // The command itself has succeeded.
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
	withoutAutoRebalance := admin.Staying(s, returning...)
	for i, name := range withoutAutoRebalance {
		if i == 0 {
			fmt.Fprintln(errs, "The endpoint gets clients as they reconnect.")
		}
		fmt.Fprintf(errs, "To move connected clients now: %s\n", followUpCommand(cmd, "rebalance", name))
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
