package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
)

// minInterval limits how often top contacts mqedge.
const minInterval = 100 * time.Millisecond

func newTop() *cobra.Command {
	var f adminFlags
	var asJSON bool
	interval := 2 * time.Second
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch a running mqedge in the terminal",
		Long: `Show rates, listeners, endpoints, hooks, gossip members, certificates and the
latest events of a running mqedge, and update them continuously.

  q          quit
  s          sort endpoints by state, address, active, rate or failures
  r          reverse the order
  p          show only endpoints with problems
  ↑ ↓ j k    scroll; also space, PgUp, PgDn, g and G

With --json, or if the output is not a terminal, top prints once after one interval
and exits. If the environment variable NO_COLOR is set, it uses no colours.`,
		Example: "  mqedge top\n  mqedge top --interval 5s --json",
		Args:    takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if interval < minInterval {
				return fmt.Errorf("--interval %v: the minimum is %v", interval, minInterval)
			}
			return f.runRequest(func(ctx context.Context, c *admin.Client) error {
				o := terminal.TopOptions{Client: c, Out: cmd.OutOrStdout(), Interval: interval}
				if asJSON {
					report, err := terminal.TopRates(ctx, o)
					if err != nil {
						return err
					}
					return printJSON(cmd.OutOrStdout(), report)
				}
				in, out := int(os.Stdin.Fd()), int(os.Stdout.Fd())
				if !term.IsTerminal(out) || !term.IsTerminal(in) || os.Getenv("TERM") == "dumb" {
					return terminal.TopOnce(ctx, o, terminalWidth())
				}
				o.Colour = os.Getenv("NO_COLOR") == ""
				return topOnTerminal(ctx, o, in, out)
			})
		},
	}
	f.add(cmd)
	cmd.Flags().Var(seconds{&interval}, "interval", "the `TIME` between two updates of the screen")
	jsonFlag(cmd, &asJSON)
	return cmd
}

// topOnTerminal puts the terminal into raw mode while top runs.
func topOnTerminal(ctx context.Context, o terminal.TopOptions, in, out int) (err error) {
	before, err := term.MakeRaw(in)
	if err != nil {
		return fmt.Errorf("the terminal cannot be used: %w", err)
	}
	defer func() { err = errors.Join(err, term.Restore(in, before)) }()
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP, syscall.SIGQUIT)
	defer stop()

	o.Size = func() (int, int) {
		width, height, err := term.GetSize(out)
		if err != nil || width <= 0 || height <= 0 {
			return 80, 24
		}
		return width, height
	}
	changed := make(chan os.Signal, 1)
	signal.Notify(changed, syscall.SIGWINCH)
	defer signal.Stop(changed)
	resized, keys := make(chan struct{}), make(chan []byte)
	o.Resized, o.Keys = resized, keys
	go func() { // both goroutines end with the process
		for range changed {
			resized <- struct{}{}
		}
	}()
	go func() {
		defer close(keys)
		for {
			buf := make([]byte, 64)
			n, err := os.Stdin.Read(buf)
			if err != nil {
				return
			}
			keys <- buf[:n]
		}
	}()
	return terminal.Top(ctx, o)
}
