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
		Long: `Start three embedded brokers that use PROXY protocol, an edge that terminates
TLS for them, dozens of devices, two hook servers that the brokers call as EMQX
does, and an agent that announces brokers and hook servers by gossip. Then stop
and restart a broker and a hook server, add and remove a broker, and show what
happens. On Linux, also upgrade an edge in a child process while its devices stay
connected. The demo uses free ports on loopback and removes its files at the end.

Without --duration, it prints its verdict after about 30 seconds, and then keeps
serving as a playground, whose traffic it does not judge. Once you change the
edge, for example with a drain, it skips the remaining scenes and checks.

Exit codes: 0 everything worked as expected, 1 a check failed.`,
		Args: takes(0, 0),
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
	cmd.Flags().Var(seconds{&lasts}, "duration", "end after this `TIME`; 0 runs until Ctrl-C")
	return cmd
}
