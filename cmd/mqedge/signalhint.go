package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/doctor"
)

// askOrSignal is ask for what a signal does as well. If the admin address does not answer, the error says how to send the signal.
func (f *adminFlags) askOrSignal(cmd *cobra.Command, signal string, request func(context.Context, *admin.Client) error) error {
	return f.ask(func(ctx context.Context, c *admin.Client) error {
		err := request(ctx, c)
		if _, unanswered := errors.AsType[*admin.UnansweredError](err); !unanswered {
			return err
		}
		var processes []doctor.Process
		if !cmd.Flags().Changed("admin") { // An address selects one mqedge, so those that run on this host are probably others.
			processes = doctor.Read(ctx, doctor.Options{Offline: true}).Processes
		}
		return fmt.Errorf("%w\n%s", err, signalHint(signal, processes, "/proc"))
	})
}

// signalHint says how to reach each mqedge among the processes: at its admin address if it has one, and otherwise with the signal.
func signalHint(signal string, processes []doctor.Process, proc string) string {
	var lines []string
	for _, p := range processes {
		if !p.Serves() || p.Network != "" && !p.Shares { // The admin address of a container does not answer on the host.
			continue
		}
		how := fmt.Sprintf("kill -%s %d", signal, p.PID)
		if c, _ := configs.Load(configOf(p, proc)); c != nil && c.Admin.Bind != "" {
			how = "add --admin " + c.Admin.Bind
		}
		lines = append(lines, fmt.Sprintf("  %s   # %s", how, p.Command()))
	}
	if lines == nil {
		return fmt.Sprintf("If admin.bind is off, send the process the signal %s.", signal)
	}
	return "If you mean one of these processes:\n" + strings.Join(lines, "\n")
}

// configOf returns the path at which this process can read the configuration file of a `mqedge run`, or "".
func configOf(p doctor.Process, proc string) string {
	var config configFlag
	run := new(cobra.Command)
	config.add(run)
	if run.ParseFlags(p.Args[2:]) != nil {
		return ""
	}
	locate := func(file string) string {
		base := "cwd"
		if filepath.IsAbs(file) {
			base = "root"
		}
		return filepath.Join(proc, strconv.Itoa(p.PID), base) + "/" + file // Join would resolve ".." before the link.
	}
	args := run.Flags().Args()
	if usesDefaultConfig(run, args) {
		return firstConfig(locate(localConfig), locate(systemConfig))
	}
	file, _ := config.find(run, args)
	return locate(file)
}
