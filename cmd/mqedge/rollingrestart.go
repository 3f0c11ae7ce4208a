package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/numtext"
)

func newRollingRestart() *cobra.Command {
	var f adminFlags
	var over time.Duration
	forEachNode := wait{enabled: true, logsProgress: true, returnTime: maintenance.DefaultReturnTime, maxAbsent: defaultMaxAbsent}
	r := rollingRestart{drain: drain{yes: true, wait: forEachNode}}
	cmd := &cobra.Command{
		Use:   "rolling-restart [flags] NODE[=VALUE]... -- COMMAND...",
		Short: "Restart or upgrade EMQX nodes one at a time",
		Long: `Restart or upgrade EMQX nodes one at a time. For each NODE, rolling-restart checks that
the other nodes work, drains the node, and runs your COMMAND. It ends the drain when the
node has restarted and passes the checks of mqedge enable --wait. The upstream needs
the delivery check (health.delivery), which tests whether the nodes form one cluster.

COMMAND runs on this host, without a shell, and must exit with 0. Each {} in COMMAND is
replaced by the node's VALUE, or else by its name. ssh cannot log in to a node name such
as node1, so write NODE=HOST for ssh. Without arguments, rolling-restart prints an
example with the nodes of your edge.

When a node stops, the offline devices whose sessions are on it lose these sessions. So
do drained clients that have not reconnected. By default, rolling-restart continues if
at most 2 % of a node's clients are still absent after --return-timeout.

After a failure or Ctrl-C, the current node stays drained, and the last lines of the
output say how to continue. The exit codes are the same as for mqedge drain. In
addition, 1 means that a check or COMMAND failed, and 3 means that a restarted node did
not become fit in time.`,
		SuggestFor: []string{"restart", "rollout"},
		Example: "  mqedge rolling-restart node1=10.0.0.11 -- ssh {} systemctl restart emqx\n" +
			"  mqedge rolling-restart node1=10.0.0.11 node2=10.0.0.12 node3=10.0.0.13 \\\n" +
			"      --rebalance -- ssh {} systemctl restart emqx\n" +
			"  mqedge rolling-restart emq1=instance_1 emq2=instance_2 -- docker restart {}",
		ValidArgsFunction: f.completeNodesAndCommand,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			r.nodes, r.command, err = rolling.Parse(args, cmd.ArgsLenAtDash())
			if errors.Is(err, rolling.ErrNoNodes) {
				return explainMissingNodes(cmd, &f)
			}
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("over") {
				r.drain.options.Over = &over
			}
			return f.runRequest(func(ctx context.Context, c *admin.Client) error {
				// Ctrl-C also ends a program that reads the output, such as tee. The next write would then kill this process with
				// SIGPIPE, before standard error says how to continue.
				signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
				ctx, stop := untilHangup(ctx)
				defer stop()
				return r.run(ctx, cmd, c)
			})
		},
	}
	f.add(cmd)
	cmd.Flags().Var(seconds{&over}, "over", overUsage)
	cmd.Flags().Var(seconds{&r.drain.wait.timeout}, "timeout",
		"limit each step, including COMMAND, to this `TIME`; by default, only the wait for a restarted node is limited, to "+numtext.Duration(defaultNodeTimeout))
	cmd.Flags().Var(seconds{&r.drain.wait.returnTime}, "return-timeout", returnTimeoutUsage)
	cmd.Flags().Var(&r.drain.wait.maxAbsent, maxAbsentFlag, maxAbsentUsage)
	cmd.Flags().StringSliceVar(&r.ignored, "ignore", nil, "continue even if these `NODES` fail their checks or are drained")
	cmd.Flags().BoolVar(&r.resume, "resume", false, "continue an interrupted run: accept that the first NODE is already drained, and run COMMAND for that node again")
	cmd.Flags().BoolVar(&r.rebalance, "rebalance", false, "after the last restart, even out the clients across the nodes, as mqedge rebalance does")
	cmd.Flags().BoolVar(&r.drain.dryRun, "dry-run", false, dryRunUsage)
	f.completeFlag(cmd, "ignore", nodeNames)
	return cmd
}

// rollingRestart is the command line of rolling-restart. The only state that outlives the command is the drain of the current node.
type rollingRestart struct {
	nodes   []rolling.Node
	command rolling.Command
	drain   drain // How each node is drained.
	ignored []string

	resume, rebalance bool
}

func (r *rollingRestart) run(ctx context.Context, cmd *cobra.Command, c *admin.Client) error {
	out, errs := cmd.OutOrStdout(), cmd.ErrOrStderr()
	restarts, err := r.plan(ctx, cmd, c)
	if err != nil {
		return withConsequence(err, "nothing was drained or restarted")
	}
	if r.drain.dryRun {
		return forecastRestarts(ctx, restarts, out)
	}
	began := time.Now()
	for i, n := range restarts {
		if err := n.run(ctx); err != nil {
			if ctx.Err() != nil && !errors.Is(err, errInterrupted) { // Whatever failed was canceled.
				err = errInterrupted
			}
			fmt.Fprintln(out, summaryOf(restarts, time.Since(began)))
			err = reportNow(errs, fmt.Errorf("stopped at %s: %w", admin.Printable(n.name), err))
			n.verifyDrain(ctx)
			r.printRecovery(cmd, n, r.nodes[i:])
			return err
		}
	}
	fmt.Fprintln(out, summaryOf(restarts, time.Since(began)))
	return r.rebalanceUpstreams(ctx, cmd, c, restarts)
}

func forecastRestarts(ctx context.Context, restarts []*nodeRestart, out io.Writer) error {
	for _, n := range restarts {
		if err := n.printForecast(ctx); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(out, "The checks pass. This was a dry run, so nothing was drained or restarted.")
	return err
}

// rebalanceUpstreams starts or suggests the rebalances that bring clients back to the last node.
func (r *rollingRestart) rebalanceUpstreams(ctx context.Context, cmd *cobra.Command, c *admin.Client, restarts []*nodeRestart) error {
	out := cmd.OutOrStdout()
	here, elsewhere := affectedUpstreams(restarts)
	var suggested []string
	var failed error
	for _, upstream := range here {
		if r.rebalance {
			result, err := c.Rebalance(ctx, upstream, r.drain.options)
			if err == nil {
				fmt.Fprintln(out, result)
				continue
			}
			failed = fmt.Errorf("all nodes were restarted, but upstream %s cannot be rebalanced: %w", admin.Printable(upstream), err)
		}
		suggested = append(suggested, followUpCommand(cmd, slices.Concat([]string{"rebalance", upstream}, givenFlags(cmd, "over"))...))
	}
	for _, u := range elsewhere {
		suggested = append(suggested, fmt.Sprintf("%s    # on %s", rolling.Command{"mqedge", "rebalance", u.name}, u.edge))
	}
	printCommands(out, "The last node gets clients as they reconnect. To move connected clients now:", suggested...)
	return failed
}

// untilHangup returns a context that also ends when the terminal is closed, unless nohup has asked to ignore that.
func untilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
