package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/demo"
	"github.com/mqedge/mqedge/edge/upgrade"
)

func newDemo() *cobra.Command {
	var lasts time.Duration
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a complete example on loopback, without other software",
		Long: `Run an example site on this host, without any other software: three embedded brokers,
two hook servers, an agent that announces them by gossip, an edge with TLS, and dozens
of devices. The demo restarts, adds and removes servers, and on Linux upgrades an edge.
It uses free ports on loopback, and removes its files at the end.

Without --duration, the demo says after about 30 seconds whether everything worked, and
then keeps running, so that you can try commands and your own clients. If you change
the edge earlier, for example with a drain, the demo skips its remaining steps.

Exit codes: 0 everything worked as expected, 1 a check failed.`,
		Example: "  mqedge demo\n  mqedge demo --duration 1m",
		Args:    takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
			defer stop()
			program, _ := os.Executable() // Without it, the demo has no upgrade scene.
			loops := eventLoops(runtime.GOMAXPROCS(0))
			err := demo.Run(ctx, demo.Options{
				Out: cmd.OutOrStdout(), Duration: lasts, Version: version(), Program: program, Loops: loops,
				InContainer: upgrade.CheckContainer(nil) != nil,
			})
			if err != nil {
				return &failure{code: exitFailed, err: err}
			}
			return nil
		},
	}
	cmd.Flags().Var(seconds{&lasts}, "duration", "end the demo after this `TIME`; with 0, the demo runs until you press Ctrl-C")
	return cmd
}
