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
)

func newDemo() *cobra.Command {
	var lasts time.Duration
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a complete example on loopback, without other software",
		Long: `Run a complete example site on this host, without any other software. The demo starts
three embedded brokers that use the PROXY protocol, an edge that terminates TLS for the
brokers, and dozens of devices. It also starts two hook servers, which the brokers call
as EMQX would through ExHook. A second mqedge, called an agent, tells the edge about
the brokers and hook servers by gossip.

The demo then shows what happens when it stops and restarts a broker and a hook server,
and when it adds and removes a broker. On Linux, the demo also starts an edge as a
child process, and upgrades that edge while its devices stay connected. The demo uses
free ports on loopback, and removes its files at the end.

At the end, the demo prints whether everything worked. Without --duration, this result
appears after about 30 seconds. The demo then keeps running, so that you can try
commands and connect your own clients. Your own traffic does not affect the result. If
you change the edge before the result is printed, for example with a drain, the demo
skips its remaining steps and checks.

Exit codes: 0 everything worked as expected, 1 a check failed.`,
		Example: "  mqedge demo\n  mqedge demo --duration 1m",
		Args:    takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
			defer stop()
			program, _ := os.Executable() // Without it, the demo has no upgrade scene.
			loops := eventLoops(runtime.GOMAXPROCS(0))
			err := demo.Run(ctx, demo.Options{Out: cmd.OutOrStdout(), Duration: lasts, Version: version(), Program: program, Loops: loops})
			if err != nil {
				return &failure{code: exitFailed, err: err}
			}
			return nil
		},
	}
	cmd.Flags().Var(seconds{&lasts}, "duration", "end the demo after this `TIME`; with 0, the demo runs until you press Ctrl-C")
	return cmd
}
