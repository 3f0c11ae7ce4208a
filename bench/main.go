//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/mqedge/mqedge/bench/exchange"
	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/overload"
	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/provider"
	"github.com/mqedge/mqedge/bench/sink"
	"github.com/mqedge/mqedge/bench/site"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := command(ctx, os.Args[1:])
	stop()
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func command(ctx context.Context, args []string) error {
	if len(args) > 0 {
		switch args[0] {
		case "load", "crowd":
			process.AvoidPauses()
			if args[0] == "crowd" {
				process.GrowHeap()
			}
			// The sender is in system calls most of the time and would block a processor that the receivers need.
			runtime.GOMAXPROCS(runtime.NumCPU() + 2)
			return load.Serve(ctx, os.Stdin, os.Stdout)
		case "sink":
			process.AvoidPauses()
			s, err := sink.Listen(args[1:]...)
			if err != nil {
				return err
			}
			defer s.Close()
			return serve(s.Addrs(), s.Stats, os.Stdin, os.Stdout)
		case "provider":
			p, err := provider.Listen(args[1:]...)
			if err != nil {
				return err
			}
			defer p.Close()
			return serve(p.Addrs(), p.Stats, os.Stdin, os.Stdout)
		case "workers":
			return serveWorkers(args[1:], os.Stdin, os.Stdout)
		case "site":
			s, err := site.Listen(args[1:]...)
			if err != nil {
				return err
			}
			defer s.Close()
			return serve(s.Addrs(), s.Stats, os.Stdin, os.Stdout)
		case "broker":
			b, err := exchange.Listen(args[1:]...)
			if err != nil {
				return err
			}
			defer b.Close()
			return serve(b.Addrs(), func() struct{} { return struct{}{} }, os.Stdin, os.Stdout)
		case "upgrade":
			return upgrade(ctx, args[1:], os.Stdout, os.Stderr)
		case "soak":
			return soak(ctx, args[1:], os.Stdout, os.Stderr)
		case "plot":
			return plot(args[1:], os.Stdout, os.Stderr)
		}
	}
	s, err := parse(args)
	if err != nil {
		return err
	}
	return benchmark(ctx, s, os.Stdout, os.Stderr)
}

// serveWorkers runs hook servers with pools of workers. Each line that it reads from in pauses them.
func serveWorkers(addrs []string, in io.Reader, out io.Writer) error {
	servers, err := overload.Listen(addrs...)
	if err != nil {
		return err
	}
	defer servers.Close()
	pauseAll := func() struct{} {
		servers.Pause(pauseFor)
		return struct{}{}
	}
	return serve(servers.Addrs(), pauseAll, in, out)
}

// serve writes the addresses of an upstream. Then it writes the statistics for each line that it reads from in.
func serve[S any](addrs []string, stats func() S, in io.Reader, out io.Writer) error {
	replies, requests := json.NewEncoder(out), json.NewDecoder(in)
	if err := replies.Encode(addrs); err != nil {
		return err
	}
	for {
		var request any
		if err := requests.Decode(&request); err != nil {
			return nil // the parent has closed the input or ended
		}
		if err := replies.Encode(stats()); err != nil {
			return err
		}
	}
}
