package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
)

// summaryOf says how far a rolling restart has got, and what it has cost the clients. Only upstreams with live moves count the
// moves and the reconnects.
func summaryOf(restarts []*nodeRestart, took time.Duration) string {
	var restarted, live, reconnects, offline int
	for _, n := range restarts {
		if n.stage == stageServing {
			restarted++
		}
		live += n.drain.wait.latest.Evicted.Live
		reconnects += n.drain.wait.latest.Evicted.Reconnect
		if overdue := n.drain.wait.overdue; overdue.isTolerable() {
			offline += overdue.absent
		}
	}
	text := fmt.Sprintf("Restarted %d of %s in %s", restarted, numtext.Count(len(restarts), "node"), numtext.Duration(took.Round(time.Second)))
	if live+reconnects > 0 {
		text += fmt.Sprintf(", with %s and %s", numtext.Count(live, "live move"), numtext.Count(reconnects, "reconnect"))
	}
	if offline > 0 {
		text += fmt.Sprintf(". %s did not come back in time, and counted as offline", numtext.Count(offline, "client"))
	}
	return text + "."
}

// printRecovery says in which state a failure has left a node, and how to continue or to give up. Remaining begins with that node.
func (r *rollingRestart) printRecovery(cmd *cobra.Command, n *nodeRestart, remaining []rolling.Node) {
	w := cmd.ErrOrStderr()
	again, resume := rollingLine(cmd, remaining, r.command), rollingLine(cmd, remaining, r.command, "--resume")
	enableWhenFit := followUp(cmd, append([]string{"enable", n.name, "--wait"}, givenFlags(cmd, "timeout")...)...)
	if tooManyAbsent := !n.drain.wait.overdue.isTolerable(); tooManyAbsent && len(remaining) > 1 { // The error suggests that flag.
		fmt.Fprintf(w, "If you raise --%s, list only %s, and then restart the other nodes without that flag.\n"+
			"Otherwise their absent clients are given up too.\n", maxAbsentFlag, admin.Printable(remaining[0].String()))
	}
	if n.commandStarted && !n.restartSeen && n.stage == stageCommanded {
		warnAboutPendingRestart(w, n.name)
	}
	switch {
	case n.stage == stageUntouched:
		printCommands(w, n.name+" was not drained, so there is nothing to undo. To continue:", again)
		return
	case n.stage == stageUndrained:
		printCommands(w, n.name+" is not drained now, and may get clients. To take it out of service:", followUp(cmd, "drain", n.name))
		printCommands(w, "Then, to restart it and continue:", resume)
		return
	case n.drain.wait.latest.Lost > 0: // Every wait fails until the node is enabled.
		printCommands(w, n.name+" stays drained. To continue once all nodes are in the cluster:", enableWhenFit+" && "+again)
	default:
		printCommands(w, n.name+" stays drained. To restart it and continue:", resume)
	}
	if n.stage == stageDrained { // Only a node that was never restarted is known to be as good as before.
		printCommands(w, "To give up, and put it back into service:", followUp(cmd, "enable", n.name))
	} else {
		printCommands(w, "To give up, and put it back into service once it is fit:", enableWhenFit)
	}
}

// warnAboutPendingRestart comes before the commands that continue or give up, once the operator's command has been started. That command
// may have failed here and still restart the node: `ssh HOST reboot` exits with 255 when the host closes the connection, seconds before
// EMQX stops. `enable --wait` would find the node fit during those seconds, and send clients to it.
func warnAboutPendingRestart(w io.Writer, node string) {
	const warning = "Your command may still be running on the host of %[1]s, or may have begun a reboot, even if it has failed here.\n" +
		"If so, first wait until %[1]s has stopped and started again. Until it stops, it looks fit, and would get clients if you enabled it.\n"
	fmt.Fprintf(w, warning, admin.Printable(node))
}

// rollingLine returns a rolling-restart of some nodes. It has the flags of the running command, and further ones.
func rollingLine(cmd *cobra.Command, nodes []rolling.Node, restart rolling.Command, flags ...string) string {
	words := append([]string{cmd.Name()}, flags...)
	for _, n := range nodes {
		words = append(words, n.String())
	}
	words = append(words, givenFlags(cmd, "over", "timeout", "return-timeout", maxAbsentFlag, "ignore", "rebalance")...)
	return followUp(cmd, words...) + " -- " + restart.String()
}

// followUp returns an mqedge command that reaches the same edge as the running one.
func followUp(cmd *cobra.Command, words ...string) string {
	return rolling.Command(slices.Concat([]string{"mqedge"}, words, givenFlags(cmd, "admin", "token-file", "config"))).String()
}

// givenFlags returns those of some flags that the command line has, with their values.
func givenFlags(cmd *cobra.Command, names ...string) (words []string) {
	for _, name := range names {
		flag := cmd.Flags().Lookup(name)
		if !flag.Changed {
			continue
		}
		switch value := flag.Value.(type) {
		case pflag.SliceValue:
			words = append(words, "--"+name, strings.Join(value.GetSlice(), ","))
		case seconds: // Its own text is empty for zero.
			words = append(words, "--"+name, numtext.Duration(*value.Duration))
		default:
			if value.Type() != "bool" {
				words = append(words, "--"+name, value.String())
			} else if value.String() == "true" {
				words = append(words, "--"+name)
			}
		}
	}
	return words
}

// printCommands writes commands below their introduction, if there are any.
func printCommands(w io.Writer, introduction string, commands ...string) {
	if len(commands) > 0 {
		fmt.Fprintln(w, admin.Printable(introduction))
	}
	for _, command := range commands {
		fmt.Fprintln(w, "  "+command)
	}
}
