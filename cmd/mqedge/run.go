package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor"
	"github.com/mqedge/mqedge/edge"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/systemd"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/beat"
)

// printTimeout is how long a process that cannot start waits for the reader of standard error.
const printTimeout = 5 * time.Second

func newRun() *cobra.Command {
	var config configFlag
	cmd := &cobra.Command{
		Use:        "run [FILE]",
		Short:      "Serve until SIGTERM or SIGINT, then shut down gracefully",
		SuggestFor: []string{"start", "serve", "server"},
		Long: `Start mqedge, and serve clients in the foreground until a signal stops the process.

` + defaultConfigHelp + `
Reloads and upgrades read the file chosen at startup. mqedge handles these signals:

  SIGHUP            hot reload; an invalid configuration changes nothing
  SIGUSR1           reopen log files
  SIGUSR2           upgrade without downtime, as with mqedge upgrade
  SIGTERM, SIGINT   graceful shutdown; a second signal exits at once

Drains, blocks, hooks and gossip's endpoints are kept in $STATE_DIRECTORY. Without it, they
are in the first writable directory of these: /var/lib/mqedge in the container image, the
configuration file's directory, and ~/.local/state/mqedge.

To upgrade a container, start a second one with the same state directory, the same network
and at least one of the same listener addresses. The new container waits until the old
one gets SIGUSR2 or SIGTERM, and then takes over its connections.

Exit codes: 0 ended by a signal, 1 could not start, 2 invalid command line or configuration.`,
		Example: "  mqedge run /etc/mqedge/mqedge.yaml",
		Args:    takes(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := config.required(cmd, args)
			if err != nil {
				return err
			}
			return run(file, usesDefaultConfig(cmd, args))
		},
	}
	config.add(cmd)
	return cmd
}

func run(file string, isDefault bool) error {
	signals := make(chan os.Signal, 8)
	// The signals stay caught until the process ends. Otherwise one that comes during the exit would replace the exit code.
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2)
	signal.Ignore(syscall.SIGPIPE) // keep serving if the reader of the log ends

	sockets := systemd.Sockets()
	program, programErr := upgrade.Program()
	predecessor, err := upgrade.Inherit()
	if err != nil {
		return startFailure(err)
	}
	upgrades, stops := make(upgradeRequests), make(chan struct{}, 1)
	cores := runtime.GOMAXPROCS(0)
	inContainer := upgrade.CheckContainer(predecessor) != nil // The error says that a container would end with this process.
	options := edge.Options{
		Version: version(), Program: program, Loops: eventLoops(cores), PaceGC: os.Getenv("GOGC") == "",
		RecoverPanics: true, WatchMemory: true, LimitMemory: os.Getenv("GOMEMLIMIT") == "",
		ConfigFile: file, InContainer: inContainer, Launched: time.Now(),
		Predecessor: predecessor, Sockets: sockets, Holder: portOwner, Upgrade: upgrades.send,
		Stop: func() { beat.Wake(stops) },
	}
	s, err := startUnlessInterrupted(options, signals)
	if errors.Is(err, errStartInterrupted) {
		return nil
	}
	if err != nil {
		return startFailure(err)
	}
	if programErr != nil {
		s.edge.Log().Warn("upgrades are not possible, because the path of the program is unknown", "error", programErr)
	}
	if options.Loops < cores {
		s.edge.Log().Info("the memory limit reduces the number of event loops", "loops", options.Loops, "cores", cores,
			"remedy", limits.RemedyForCores(cores))
	}
	args := os.Args[1:]
	if isDefault {
		s.edge.Log().Info("using the default configuration file", "file", file)
		// An upgrade names the file, because the new process could find another default file.
		args = []string{"run", "-c", file}
	}
	newService(s, program, args).run(signals, upgrades, stops)
	return nil
}

// startFailure prints why the edge cannot start, and returns the exit code. The process must end even if nobody reads standard error,
// so that its supervisor notices the failure.
func startFailure(err error) *failure {
	code, text := exitFailed, fmt.Sprintf("mqedge: %v\n", err)
	if bad, ok := errors.AsType[*edge.ConfigError](err); ok {
		code, text = exitUsage, ""
		for _, p := range bad.Problems {
			text += p.String() + "\n"
		}
	}
	printed := make(chan struct{})
	go func() {
		defer close(printed)
		fmt.Fprint(os.Stderr, text)
	}()
	select {
	case <-printed:
	case <-time.After(printTimeout):
	}
	return &failure{code: code}
}

// eventLoops returns the number of event loops: one for each core, as far as the memory limit allows. It changes GOMAXPROCS.
func eventLoops(cores int) int {
	loops := limits.AffordableCores(cores)
	// A loop with steady traffic keeps its scheduler P, so other goroutines get two spare Ps. A single loop gets only
	// one spare, because the garbage collector uses every spare P, and two of its threads would leave the loop only a third of its core.
	runtime.GOMAXPROCS(loops + min(loops, 2))
	return loops
}

// portOwner names the process that listens on the port of an address, or returns "" if this user cannot see it.
func portOwner(addr string) string {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	h := doctor.Read(context.Background(), doctor.Options{Offline: true})
	for _, s := range h.Sockets {
		if !s.Listen || strconv.Itoa(int(s.Local.Port())) != port {
			continue
		}
		if i := slices.IndexFunc(h.Processes, func(p doctor.Process) bool { return p.PID == s.PID }); i >= 0 {
			return fmt.Sprintf("%s, process %d", h.Processes[i].Name, s.PID)
		}
	}
	return ""
}
