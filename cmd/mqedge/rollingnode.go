package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/fitness"
	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/numtext"
)

const (
	// defaultNodeTimeout is how long a node may take to return. That is enough for the reboot of a server.
	defaultNodeTimeout = 10 * time.Minute
	// opaqueReturnTime is how long opaque clients, those of protocol tcp, get to reconnect. The slowest common library pauses for 10 s.
	opaqueReturnTime = 15 * time.Second
)

// restartStage is how far the restart of a node has got.
type restartStage uint8

const (
	stageUntouched    restartStage = iota
	stageDrained                   // The node has not been restarted.
	stageCommanded                 // It is drained, and the operator's command has been started, perhaps in an earlier run.
	stageEnabledAgain              // Its drain has ended, by this command or otherwise, but it was not yet seen to serve.
	stageServing
)

// nodeRestart is one node's part of a rolling restart: check the cluster, drain the node, run the operator's command, wait until the node
// is fit (passes its checks), and enable it.
type nodeRestart struct {
	cmd    *cobra.Command
	client *admin.Client

	name     string
	position string // Such as [2/3].
	target   intent.Target
	command  rolling.Command
	resumes  bool // With --resume, the first node may be drained already.
	cluster  fitness.Cluster
	drain    drain

	stage          restartStage
	commandStarted bool // This run has started the operator's command. With --resume, the stage alone does not show that.
	restartSeen    bool // The node has restarted since that command, and is fit, apart from the [passwordCheck].
}

func (n *nodeRestart) run(ctx context.Context) error {
	if err := n.checkAndDrain(ctx); err != nil {
		return err
	}
	n.awaitOpaqueClients(ctx)
	before, err := n.checkAfterDrain(ctx)
	if err != nil {
		return err
	}
	restart := fitness.WatchRestart(n.name, before)
	if err := n.runCommand(ctx); err != nil {
		return err
	}
	n.say("waiting until it has restarted and is fit")
	pending := func(f maintenance.Fitness) fitness.Findings {
		found := restart.Pending(f)
		n.restartSeen = len(found) == 0
		return found
	}
	passwords := newPasswordCheck(n.client, n.target)
	if err := passwords.await(ctx, n.report, pending, n.returnTimeout(), n.cmd.ErrOrStderr()); err != nil {
		return err
	}
	return n.enable(ctx)
}

// printForecast implements --dry-run.
func (n *nodeRestart) printForecast(ctx context.Context) error {
	n.say("would be drained, and restarted with: " + n.command.String())
	return n.drain.printForecast(ctx, n.cmd, n.client, n.target)
}

func (n *nodeRestart) checkAndDrain(ctx context.Context) error {
	if n.resumes {
		n.stage = stageCommanded
	}
	report, err := fitnessWatch(n.report).fetchWithRetry(ctx)
	if err != nil {
		return err
	}
	if err := n.checkBeforeDrain(report, nil); err != nil {
		return err
	}
	n.say("draining, which leaves " + numtext.Count(fitness.Remaining(report), "fit node"))
	err = n.drain.run(ctx, n.cmd, n.client, n.target)
	if n.drain.mayBeInForce { // A drain can outlive an error, such as a timeout.
		n.stage = max(n.stage, stageDrained)
	}
	return err
}

// awaitOpaqueClients gives the clients of protocol tcp time to take their sessions to another node, because no edge can see them return.
func (n *nodeRestart) awaitOpaqueClients(ctx context.Context) {
	pause := min(opaqueReturnTime, n.drain.wait.returnTime)
	if n.drain.wait.latest.Opaque > 0 && pause > 0 {
		n.say("giving the clients of protocol tcp " + numtext.Duration(pause) + " to reconnect")
		beat.Sleep(ctx, pause)
	}
}

// checkBeforeDrain returns why the node must not be drained. While planning, earlier lists the nodes that will be restarted first,
// which are assumed to be fit by then.
func (n *nodeRestart) checkBeforeDrain(report maintenance.Fitness, earlier []string) error {
	if found := fitness.Drained(report); len(found) > 0 && !n.resumes {
		return fmt.Errorf("%s, perhaps by somebody else; enable it, or list it first and add --resume", found)
	}
	return n.checkCluster(report, earlier)
}

// checkAfterDrain checks the cluster again, because a drain can take long, and its clients may have overloaded another node. It returns the
// last report before the operator's command.
func (n *nodeRestart) checkAfterDrain(ctx context.Context) (maintenance.Fitness, error) {
	report, err := fitnessWatch(n.report).fetchWithRetry(ctx)
	if err != nil {
		return report, err
	}
	if found := fitness.Undrained(report); len(found) > 0 {
		return report, errors.New(found.String())
	}
	return report, n.checkCluster(report, nil)
}

func (n *nodeRestart) checkCluster(report maintenance.Fitness, earlier []string) error {
	if found := fitness.LacksDeliveryCheck(report); len(found) > 0 {
		return fmt.Errorf("only the delivery check can tell that a node has rejoined its cluster: %s, and reload; if EMQX requires a login, "+
			"also set health.delivery.username and password, and let that user publish and subscribe to mqedge/delivery/#", found)
	}
	cluster := n.cluster
	cluster.Earlier = earlier
	unfit := cluster.UnfitOthers(report)
	if found := cluster.WithoutPrimary(report); len(found) > 0 {
		return fmt.Errorf("without %s, %s", admin.Printable(n.name), append(found, unfit...))
	}
	if len(unfit) > 0 {
		return fmt.Errorf("%s; correct that first, or add --ignore NODE if the cluster can do without that node too", unfit)
	}
	return nil
}

func (n *nodeRestart) runCommand(ctx context.Context) error {
	timeout := n.drain.wait.timeout
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	var in io.Reader
	if isTerminal(n.cmd.InOrStdin()) { // From a pipe, ssh would consume the rest of the operator's script.
		in = n.cmd.InOrStdin()
	}
	n.say("running: " + n.command.String())
	n.stage, n.commandStarted = stageCommanded, true
	err := n.command.Run(ctx, in, n.cmd.OutOrStdout(), n.cmd.ErrOrStderr())
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		// The signal reaches only the local process. If that is ssh or docker, the work continues elsewhere.
		return &failure{exitTimeout, fmt.Errorf("the command was not finished after %s; mqedge has terminated the local process, "+
			"but what that has started, such as the remote command of ssh, may still be running", numtext.Duration(timeout))}
	}
	return fmt.Errorf("the command failed: %w", err)
}

// enable ends the drain, and waits until all edges use the node. Some faults, such as a running EMQX node evacuation, show only
// after the drain has ended.
func (n *nodeRestart) enable(ctx context.Context) error {
	change, err := n.client.Enable(context.WithoutCancel(ctx), n.target, onAllEdges) // If canceled, the outcome would be unknown.
	if err != nil {
		return err
	}
	n.stage = stageEnabledAgain
	warnUnsaved(n.cmd.ErrOrStderr(), change.Unsaved)
	if err := fitnessWatch(n.report).awaitNoFindings(ctx, fitness.NotServing, n.returnTimeout(), n.cmd.ErrOrStderr()); err != nil {
		return err
	}
	n.stage = stageServing
	n.say("enabled, and serving again")
	return nil
}

// verifyDrain corrects the stage after a failure. The drain may be gone, because another command has ended it, or because an edge without
// a state file has restarted.
func (n *nodeRestart) verifyDrain(ctx context.Context) {
	if n.stage == stageUntouched {
		return
	}
	report, err := n.report(context.WithoutCancel(ctx))
	if err != nil {
		return
	}
	report.Edges = report.Edges[:1] // Keep only the edge that this command talks to. Gossip may not have told the others yet.
	if len(fitness.Undrained(report)) > 0 {
		n.stage = stageEnabledAgain
	}
}

func (n *nodeRestart) returnTimeout() time.Duration {
	return cmp.Or(n.drain.wait.timeout, defaultNodeTimeout)
}

// report is a [fitnessWatch] for the upstreams that serve devices and contain the node. Other upstreams cannot stop the restart.
func (n *nodeRestart) report(ctx context.Context) (maintenance.Fitness, error) {
	all, err := n.client.Fitness(ctx, n.target, onAllEdges)
	deviceUpstreams, _ := fitness.Split(all)
	return deviceUpstreams, err
}

func (n *nodeRestart) say(text string) {
	fmt.Fprintln(n.cmd.OutOrStdout(), admin.Printable(n.position+" "+n.name+": "+text))
}
