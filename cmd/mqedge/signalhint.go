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

// runWithSignalHint is like [adminFlags.runRequest], for a command with an equivalent signal, such as reload with HUP. If the admin
// address does not respond or refuses all changes, the error tells the operator how to send that signal.
func (f *adminFlags) runWithSignalHint(cmd *cobra.Command, signal string, request func(context.Context, *admin.Client) error) error {
	var tried string
	err := f.runRequest(func(ctx context.Context, c *admin.Client) error {
		tried = c.Addr()
		return request(ctx, c)
	})
	failed, ok := errors.AsType[*failure](err)
	if !ok {
		return err
	}
	if admin.RefusesAllChanges(err) {
		// The refusal suggests changing the admin section, but that needs a reload, which would be refused too.
		const hint = "On the edge's host, a signal does the same as this command, and needs no token"
		return &failure{failed.code, fmt.Errorf("%w\n%s: kill -%s PID", failed.err, hint, signal)}
	}
	if _, unanswered := errors.AsType[*admin.UnansweredError](err); !unanswered && !errors.Is(err, errAdminOff) {
		return err
	}
	host := new(doctor.Host)
	// List this host's mqedge processes, but not with --admin: the operator has then chosen one mqedge, and probably means none of these.
	if !cmd.Flags().Changed("admin") {
		host = doctor.Read(context.Background(), doctor.Options{Offline: true})
	}
	return &failure{failed.code, fmt.Errorf("%w\n%s", failed.err, signalHint(signal, tried, host, "/proc"))}
}

// signalHint returns a suggestion for each running mqedge of the host. It suggests --admin if the process has a known admin address other
// than the one that was just tried. Otherwise it suggests the signal.
func signalHint(signal, tried string, host *doctor.Host, proc string) string {
	var lines []string
	for _, p := range host.Processes {
		namespaceKnown, sharesOurNamespace := p.Network != "", p.Shares
		inOtherNetworkNamespace := namespaceKnown && !sharesOurNamespace
		if !p.Serves() || inOtherNetworkNamespace { // The admin address of a container does not answer on the host.
			continue
		}
		how := fmt.Sprintf("kill -%s %d", signal, p.PID)
		c, _ := configs.Load(configOfProcess(p, proc))
		if addr := guessAdminAddress(listeningAddresses(host, p.PID), c); addr != "" && !configs.BindsOverlap(addr, tried) {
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

// guessAdminAddress returns which of a process's listening addresses is its admin address, or "" if that is uncertain. c is the current
// content of its configuration file, or nil. If admin.bind was edited after the process loaded the file, the admin address is the one
// that remains after removing the addresses of the listeners and of gossip.
func guessAdminAddress(listening []string, c *configs.Config) string {
	if c == nil || c.Admin.Bind == "" {
		return ""
	}
	find := func(bind string) int {
		return slices.IndexFunc(listening, func(addr string) bool { return configs.BindsOverlap(addr, bind) })
	}
	if i := find(c.Admin.Bind); i >= 0 {
		return listening[i]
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
		listening = slices.Delete(listening, i, i+1)
	}
	if len(listening) != 1 {
		return ""
	}
	return listening[0]
}

// configOfProcess returns the path under /proc at which this command can read the configuration file of p, a `mqedge run`, or "".
func configOfProcess(p doctor.Process, proc string) string {
	return configFromArgs(p.Args[2:], func(file string) string {
		base := "cwd"
		if filepath.IsAbs(file) {
			base = "root"
		}
		return filepath.Join(proc, strconv.Itoa(p.PID), base) + "/" + file // Join would resolve ".." before the symlink.
	})
}

// configFromArgs returns the configuration file that the arguments of `mqedge run` select, or "". locate translates a path of that process
// into one that this command can open.
func configFromArgs(runArgs []string, locate func(file string) string) string {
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
