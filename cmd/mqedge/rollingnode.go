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
	// opaqueReturnTime is how long the clients of protocol tcp get to reconnect. The slowest common library pauses for 10 s.
	opaqueReturnTime = 15 * time.Second
)

// restartStage is how far the restart of a node has got.
type restartStage uint8

const (
	stageUntouched restartStage = iota
	stageDrained                // The node has not been restarted.
	stageCommanded              // It is drained, and the operator's command has been started, perhaps in an earlier run.
	stageUndrained              // Its drain has ended, but it was not seen to serve.
	stageServing
)

// nodeRestart is one node's part of a rolling restart.
type nodeRestart struct {
	cmd    *cobra.Command
	client *admin.Client

	name     string
	position string // Such as [2/3].
	target   intent.Target
	command  rolling.Command
	resumes  bool // The node may be drained already.
	cluster  fitness.Cluster
	drain    drain

	stage          restartStage
	commandStarted bool // This run has started the operator's command. With --resume, the stage alone does not show that.
	restartSeen    bool // The node has restarted since, and has passed all checks before the password challenge.
}

func (n *nodeRestart) run(ctx context.Context) error {
	if err := n.checkAndDrain(ctx); err != nil {
		return err
	}
	n.awaitOpaqueClients(ctx)
	before, err := n.checkAgain(ctx)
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
	if err := newPasswordCheck(n.client, n.target).await(ctx, n.report, pending, n.returnTimeout(), n.cmd.ErrOrStderr()); err != nil {
		return err
	}
	return n.enable(ctx)
}

// forecast is the dry run.
func (n *nodeRestart) forecast(ctx context.Context) error {
	n.say("would be drained, and restarted with: " + n.command.String())
	return n.drain.forecast(ctx, n.cmd, n.client, n.target)
}

func (n *nodeRestart) checkAndDrain(ctx context.Context) error {
	if n.resumes {
		n.stage = stageCommanded
	}
	report, err := fitnessWatch(n.report).current(ctx)
	if err != nil {
		return err
	}
	if err := n.checkBeforeDrain(report, nil); err != nil {
		return err
	}
	n.say("draining, which leaves " + numtext.Count(fitness.Remaining(report), "fit node"))
	err = n.drain.run(ctx, n.cmd, n.client, n.target)
	if n.drain.mayApply {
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

// checkBeforeDrain returns why the node must not be drained. The earlier nodes are assumed to be fit.
func (n *nodeRestart) checkBeforeDrain(report maintenance.Fitness, earlier []string) error {
	if found := fitness.Drained(report); len(found) > 0 && !n.resumes {
		return fmt.Errorf("%s, perhaps by somebody else; enable it, or list it first and add --resume", found)
	}
	return n.checkCluster(report, earlier)
}

// checkAgain returns the last report before the command. A drain can take long, and its clients may have overloaded another node.
func (n *nodeRestart) checkAgain(ctx context.Context) (maintenance.Fitness, error) {
	report, err := fitnessWatch(n.report).current(ctx)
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

// enable ends the drain, and waits until all edges use the node. A drain hides some faults, such as an evacuation.
func (n *nodeRestart) enable(ctx context.Context) error {
	change, err := n.client.Enable(context.WithoutCancel(ctx), n.target, false) // After Ctrl-C, the result would be unknown.
	if err != nil {
		return err
	}
	n.stage = stageUndrained
	warnUnsaved(n.cmd.ErrOrStderr(), change.Unsaved)
	if err := fitnessWatch(n.report).until(ctx, fitness.NotServing, n.returnTimeout(), n.cmd.ErrOrStderr()); err != nil {
		return err
	}
	n.stage = stageServing
	n.say("enabled, and serving again")
	return nil
}

// verifyDrain corrects the stage after a failure. Another command may have ended the drain, or the restart of an edge without a state file.
func (n *nodeRestart) verifyDrain(ctx context.Context) {
	if n.stage == stageUntouched {
		return
	}
	report, err := n.report(context.WithoutCancel(ctx))
	if err != nil {
		return
	}
	report.Edges = report.Edges[:1] // Gossip may not have told the others yet.
	if len(fitness.Undrained(report)) > 0 {
		n.stage = stageUndrained
	}
}

func (n *nodeRestart) returnTimeout() time.Duration {
	return cmp.Or(n.drain.wait.timeout, defaultNodeTimeout)
}

// report returns what the edges know about the device upstreams that contain the node.
func (n *nodeRestart) report(ctx context.Context) (maintenance.Fitness, error) {
	all, err := n.client.Fitness(ctx, n.target, false)
	deciding, _ := fitness.Split(all)
	return deciding, err
}

func (n *nodeRestart) say(text string) {
	fmt.Fprintln(n.cmd.OutOrStdout(), admin.Printable(n.position+" "+n.name+": "+text))
}
