// Let crypto/x509 parse negative certificate serial numbers, which tls.legacy accepts. Without tls.legacy, package certs rejects them.
//go:debug x509negativeserial=1

// Command mqedge is a load balancer for EMQX clusters, which balances both MQTT clients and the gRPC calls of EMQX's hooks.
//
// This package has the subcommands, the signal handling and the exit codes. Most subcommands have a file of the same name, such as
// drain.go. `mqedge run` starts package edge, which does the work. Commands such as `mqedge status` call the admin API of a running
// process.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
)

// Exit codes.
const (
	exitFailed  = 1 // the command failed
	exitUsage   = 2 // bad command line or configuration
	exitTimeout = 3 // what the command waits for has not happened in time

	exitUnreported = 4 // an edge has not reported on a drain, a kick or a search
	exitNotBack    = 5 // a drained node is empty, but some of its clients are not back
)

// failure is an error with an exit code.
type failure struct {
	code int
	err  error // nil if the user has seen the reason already
}

func (f *failure) Error() string {
	if f.err == nil {
		return fmt.Sprintf("exit %d", f.code)
	}
	return f.err.Error()
}

func (f *failure) Unwrap() error { return f.err }

// exitCodeOf returns the exit code that the error of a request leads to.
func exitCodeOf(err error) int {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.code
	}
	if err != nil {
		return exitFailed
	}
	return 0
}

// withConsequence adds to an error what the command has left undone, and keeps its exit code.
func withConsequence(err error, consequence string) error {
	longer := fmt.Errorf("%w; %s", err, consequence)
	if f, ok := errors.AsType[*failure](err); ok {
		return &failure{f.code, longer}
	}
	return longer
}

// reportNow prints the error of a command that has more to write, and returns a failure with its exit code that is not printed again.
func reportNow(w io.Writer, err error) error {
	fmt.Fprintf(w, "mqedge: %v\n", err)
	return &failure{code: exitCodeOf(err)}
}

func main() {
	os.Exit(execute(os.Args[1:]))
}

func execute(args []string) int {
	root := newRoot()
	root.SetArgs(args)
	cmd, err := root.ExecuteC()
	if err == nil {
		return 0
	}
	f := &failure{code: exitUsage, err: err}
	if !errors.As(err, &f) {
		printUsageError(cmd, err)
		return exitUsage
	}
	if f.err != nil {
		fmt.Fprintf(os.Stderr, "mqedge: %v\n", f.err)
	}
	return f.code
}

func newRoot() *cobra.Command {
	var showVersion bool
	root := &cobra.Command{
		Use:   "mqedge",
		Short: "A load balancer for EMQX clusters",
		Long: `mqedge terminates TLS and balances MQTT connections over the nodes of an EMQX
cluster. It passes the real client IP to them with the PROXY protocol.

` + firstSteps("run") + `

One running mqedge is called an edge. Most commands contact an edge at its admin
address. For troubleshooting, start with mqedge status.`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !showVersion {
				return cmd.Help()
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), thisBuild())
			return err
		},
	}
	// Cobra's own --version needs its text in advance. That text names the RSA signer, so every command would load libcrypto.
	root.Flags().BoolVarP(&showVersion, "version", "v", false, "print the version")
	addGroup(root, "Set up and run:", newInit(), newRun(), newDemo(), newCheck(), newDoctor(), newExplain(), newImport(), newKeygen())
	addGroup(root, "Monitor an edge:", newStatus(), newTop(), newEvents(), newMembers(), newForget(), newHealth())
	addGroup(root, "Troubleshoot and disconnect clients:", newConnections(), newRefused(), newReconnects(), newKick())
	addGroup(root, "Move clients between nodes:", newRollingRestart(), newDrain(), newEnable(), newRebalance(), newRoute())
	addGroup(root, "Control the process:", newReload(), newReopen(), newUpgrade(), newStop())
	root.AddCommand(newSchema(), newVersion(), newCompletion(), newMan())
	root.SetFlagErrorFunc(flagError)
	root.CompletionOptions.DisableDefaultCmd = true // newCompletion refuses a shell it does not know
	setUpHelp(root)
	return root
}
