package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/shellword"
)

// askOrSignal is ask for what a signal does as well. If the admin address does not answer or refuses all changes, the error says how to
// send the signal.
func (f *adminFlags) askOrSignal(cmd *cobra.Command, signal string, request func(context.Context, *admin.Client) error) error {
	var tried string
	err := f.ask(func(ctx context.Context, c *admin.Client) error {
		tried = c.Addr()
		return request(ctx, c)
	})
	failed, ok := errors.AsType[*failure](err)
	if !ok {
		return err
	}
	if admin.RefusesAllChanges(err) { // The remedies in that refusal need a reload themselves.
		const hint = "On the edge's host, a signal does the same as this command, and needs no token"
		return &failure{failed.code, fmt.Errorf("%w\n%s: kill -%s PID", failed.err, hint, signal)}
	}
	if _, unanswered := errors.AsType[*admin.UnansweredError](err); !unanswered && !errors.Is(err, errAdminOff) {
		return err
	}
	host := new(doctor.Host)
	if !cmd.Flags().Changed("admin") { // An address selects one mqedge, so those that run on this host are probably others.
		host = doctor.Read(context.Background(), doctor.Options{Offline: true})
	}
	return &failure{failed.code, fmt.Errorf("%w\n%s", failed.err, signalHint(signal, tried, host, "/proc"))}
}

// signalHint says how to reach each mqedge of the host: at its admin address, unless that is unknown or was tried, or else with the signal.
func signalHint(signal, tried string, host *doctor.Host, proc string) string {
	var lines []string
	for _, p := range host.Processes {
		if !p.Serves() || p.Network != "" && !p.Shares { // The admin address of a container does not answer on the host.
			continue
		}
		how := fmt.Sprintf("kill -%s %d", signal, p.PID)
		c, _ := configs.Load(configOf(p, proc))
		if addr := adminAmong(listeningAddresses(host, p.PID), c); addr != "" && !configs.BindsOverlap(addr, tried) {
			how = "add --admin " + shellword.Quote(addr)
		}
		lines = append(lines, fmt.Sprintf("  %s   # %s", how, p.Command()))
	}
	if lines == nil {
		return fmt.Sprintf("If admin.bind is off, send the process the signal %s.", signal)
	}
	return "If you mean one of these processes:\n" + strings.Join(lines, "\n")
}

func listeningAddresses(host *doctor.Host, pid int) (addresses []string) {
	for _, s := range host.Sockets {
		if s.Listen && s.PID == pid {
			addresses = append(addresses, s.Local.String())
		}
	}
	return addresses
}

// adminAmong returns which of the addresses of a process is its admin address, or "" if that is uncertain. c is its file, or nil, and may
// have changed since the process loaded it. If only admin.bind has, the admin address is the one that the file does not explain.
func adminAmong(open []string, c *configs.Config) string {
	if c == nil || c.Admin.Bind == "" {
		return ""
	}
	find := func(bind string) int {
		return slices.IndexFunc(open, func(addr string) bool { return configs.BindsOverlap(addr, bind) })
	}
	if i := find(c.Admin.Bind); i >= 0 {
		return open[i]
	}
	var others []string
	for _, l := range c.Listeners {
		others = append(others, l.Bind...)
	}
	if c.Gossip != nil {
		others = append(others, c.Gossip.Bind)
	}
	for _, bind := range others {
		i := find(bind)
		if i < 0 {
			return ""
		}
		open = slices.Delete(open, i, i+1)
	}
	if len(open) != 1 {
		return ""
	}
	return open[0]
}

// configOf returns the path at which this process can read the configuration file of a `mqedge run`, or "".
func configOf(p doctor.Process, proc string) string {
	return configIn(p.Args[2:], func(file string) string {
		base := "cwd"
		if filepath.IsAbs(file) {
			base = "root"
		}
		return filepath.Join(proc, strconv.Itoa(p.PID), base) + "/" + file // Join would resolve ".." before the link.
	})
}

// configIn returns the configuration file that the arguments of `mqedge run` select, or "". locate translates a path for this process.
func configIn(runArgs []string, locate func(file string) string) string {
	var config configFlag
	run := new(cobra.Command)
	config.add(run)
	if run.ParseFlags(runArgs) != nil {
		return ""
	}
	args := run.Flags().Args()
	if usesDefaultConfig(run, args) {
		return firstConfig(locate(localConfig), locate(systemConfig))
	}
	file, _ := config.find(run, args)
	return locate(file)
}
