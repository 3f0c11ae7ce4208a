package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/edge/doctor"
)

func newReopen() *cobra.Command {
	var f adminFlags
	cmd := &cobra.Command{
		Use:        "reopen",
		Short:      "Reopen the log files after a rotation, as SIGUSR1 does",
		SuggestFor: []string{"rotate", "logrotate"},
		Args:       takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.askOrSignal("USR1", func(ctx context.Context, c *admin.Client) error {
				if err := c.Reopen(ctx); err != nil {
					return err
				}
				_, err := fmt.Fprintln(cmd.OutOrStdout(), "reopened")
				return err
			})
		},
	}
	f.addToken(cmd)
	return cmd
}

func newStop() *cobra.Command {
	var f adminFlags
	cmd := &cobra.Command{
		Use:        "stop",
		Short:      "Drain a running mqedge and end it, as SIGTERM does",
		SuggestFor: []string{"quit", "shutdown", "exit", "kill"},
		Long: `Drain a running mqedge according to the drain section of its configuration, and wait
until it has exited. Ctrl-C stops this command, but the drain continues.

Under systemd, use systemctl stop mqedge instead. In a container, stop the container.
Otherwise the supervisor may restart mqedge after it has exited.

Exit codes: 0 mqedge has exited, 1 mqedge did not respond.`,
		Args: takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.askOrSignal("TERM", func(ctx context.Context, c *admin.Client) error {
				err := c.Stop(ctx, func(n int) { fmt.Fprintln(cmd.ErrOrStderr(), "draining:", count(n, "connection")) })
				if err != nil {
					return err
				}
				_, err = fmt.Fprintln(cmd.OutOrStdout(), "stopped")
				return err
			})
		},
	}
	f.addToken(cmd)
	return cmd
}

// askOrSignal is ask for what a signal does as well. If the admin address does not answer, the error says how to send the signal.
func (f *adminFlags) askOrSignal(signal string, request func(context.Context, *admin.Client) error) error {
	return f.ask(func(ctx context.Context, c *admin.Client) error {
		err := request(ctx, c)
		if _, unanswered := errors.AsType[*admin.UnansweredError](err); !unanswered {
			return err
		}
		h := doctor.Read(ctx, doctor.Options{Offline: true})
		return fmt.Errorf("%w\n%s", err, signalHint(signal, h.Processes))
	})
}

// signalHint names the processes that may be meant, if this user can see them.
func signalHint(signal string, processes []doctor.Process) string {
	var lines []string
	for _, p := range processes {
		if p.Serves() {
			lines = append(lines, fmt.Sprintf("  kill -%s %d   # %s", signal, p.PID, p.Command()))
		}
	}
	if lines == nil {
		return fmt.Sprintf("If admin.bind is off, send the process the signal %s.", signal)
	}
	return "If admin.bind is off, send the signal:\n" + strings.Join(lines, "\n")
}
