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

// printRecovery says in which state a failure has left a node, and how to continue or to give up. remaining[0] is that node.
func (r *rollingRestart) printRecovery(cmd *cobra.Command, n *nodeRestart, remaining []rolling.Node) {
	w := cmd.ErrOrStderr()
	rerunCommand := rollingCommandLine(cmd, remaining, r.command)
	resumeCommand := rollingCommandLine(cmd, remaining, r.command, "--resume")
	enableWhenFit := followUpCommand(cmd, append([]string{"enable", n.name, "--wait"}, givenFlags(cmd, "timeout")...)...)
	// If too many drained clients have not reconnected, the drain's error has suggested a higher --max-absent-percent. That limit would
	// also let the later nodes lose more sessions.
	if tooManyAbsent := !n.drain.wait.overdue.isTolerable(); tooManyAbsent && len(remaining) > 1 {
		fmt.Fprintf(w, "If you raise --%s, list only %s, and then restart the other nodes without that flag.\n"+
			"Otherwise their absent clients are given up too.\n", maxAbsentFlag, admin.Printable(remaining[0].String()))
	}
	if mayStillRestart := n.commandStarted && !n.restartSeen && n.stage == stageCommanded; mayStillRestart {
		warnAboutPendingRestart(w, n.name)
	}
	switch {
	case n.stage == stageUntouched:
		printCommands(w, n.name+" was not drained, so there is nothing to undo. To continue:", rerunCommand)
		return
	case n.stage == stageEnabledAgain:
		printCommands(w, n.name+" is not drained now, and may get clients. To take it out of service:", followUpCommand(cmd, "drain", n.name))
		printCommands(w, "Then, to restart it and continue:", resumeCommand)
		return
	case n.drain.wait.latest.Lost > 0:
		// Clients have lost their sessions. The edges remember that until the drain ends, so --resume would fail again.
		printCommands(w, n.name+" stays drained. To continue once all nodes are in the cluster:", enableWhenFit+" && "+rerunCommand)
	default:
		printCommands(w, n.name+" stays drained. To restart it and continue:", resumeCommand)
	}
	if n.stage == stageDrained { // Only a node that was never restarted is known to be as good as before.
		printCommands(w, "To give up, and put it back into service:", followUpCommand(cmd, "enable", n.name))
	} else {
		printCommands(w, "To give up, and put it back into service once it is fit:", enableWhenFit)
	}
}

// warnAboutPendingRestart warns that the operator's command may still restart the node, even if it has failed here: `ssh HOST reboot`
// exits with 255 when the host closes the connection, seconds before EMQX stops. `enable --wait` would find the node fit during those
// seconds, and send clients to it.
func warnAboutPendingRestart(w io.Writer, node string) {
	const warning = "Your command may still be running on the host of %[1]s, or may have begun a reboot, even if it has failed here.\n" +
		"If so, first wait until %[1]s has stopped and started again. Until it stops, it looks fit, and would get clients if you enabled it.\n"
	fmt.Fprintf(w, warning, admin.Printable(node))
}

// rollingCommandLine returns a rolling-restart command line for nodes, with this run's flags and the extra flags.
func rollingCommandLine(cmd *cobra.Command, nodes []rolling.Node, restart rolling.Command, flags ...string) string {
	words := append([]string{cmd.Name()}, flags...)
	for _, n := range nodes {
		words = append(words, n.String())
	}
	words = append(words, givenFlags(cmd, "over", "timeout", "return-timeout", maxAbsentFlag, "ignore", "rebalance")...)
	return followUpCommand(cmd, words...) + " -- " + restart.String()
}

// followUpCommand returns an mqedge command line that contacts the same edge as this run does.
func followUpCommand(cmd *cobra.Command, words ...string) string {
	return rolling.Command(slices.Concat([]string{"mqedge"}, words, givenFlags(cmd, "admin", "token-file", "config"))).String()
}

// givenFlags returns the named flags that the user has set, as arguments such as "--timeout", "5m".
func givenFlags(cmd *cobra.Command, names ...string) (words []string) {
	for _, name := range names {
		flag := cmd.Flags().Lookup(name)
		if !flag.Changed {
			continue
		}
		switch value := flag.Value.(type) {
		case pflag.SliceValue:
			words = append(words, "--"+name, strings.Join(value.GetSlice(), ","))
		case seconds: // Its String method returns "" for zero.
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
