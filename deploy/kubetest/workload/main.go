// Command workload provides the hook servers and MQTT clients that the tests of package kubetest run inside the cluster. It has two modes:
//
//	workload hooks ADDRESS               a hook server that accepts everything
//	workload clients ADDRESS [CA_FILE]   MQTT clients, with TLS if there is a CA_FILE
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/mqedge/mqedge/internal/standin/hooks"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	switch {
	case len(args) == 2 && args[0] == "hooks":
		return serveHooks(ctx, args[1])
	case len(args) == 2 && args[0] == "clients":
		return runClients(ctx, args[1], "")
	case len(args) == 3 && args[0] == "clients":
		return runClients(ctx, args[1], args[2])
	}
	return errors.New("usage: workload hooks ADDRESS | workload clients ADDRESS [CA_FILE]")
}

// serveHooks stops without finishing its calls, which is the worst that a hook server can do in a rollout.
func serveHooks(ctx context.Context, address string) error {
	provider, err := hooks.StartProvider(address)
	if err != nil {
		return err
	}
	<-ctx.Done()
	provider.Kill()
	return nil
}
