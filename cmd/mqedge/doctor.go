package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/cmd/mqedge/doctor"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge"
	"github.com/mqedge/mqedge/edge/admin"
)

func newDoctor() *cobra.Command {
	var o doctor.Options
	var asJSON bool
	var config configFlag
	cmd := &cobra.Command{
		Use:        "doctor [FILE]",
		Short:      "Check whether this host is suitable for a configuration",
		SuggestFor: []string{"diagnose"},
		Long: `Check whether this host is suitable for a configuration: open files, listeners' ports
and port conflicts, ephemeral ports, kernel queues, connection tracking, memory, the
configured files and the endpoints. Each finding shows the command that corrects the
problem. doctor itself changes nothing.

` + defaultConfigHelp + `
If neither exists, or with -c "", only the host's general settings are checked.

As root, doctor also names the process that uses a port, and checks whether the mqedge
service or process that runs FILE may open its files.

doctor makes a short MQTT connection to each endpoint. To find nodes that are cut off
from their cluster, it also publishes a few messages on each node, below the topic
mqedge/delivery.

Exit codes:
  0  no errors or warnings
  1  errors or warnings
  2  the command line or the configuration is invalid`,
		Example: "  mqedge doctor /etc/mqedge/mqedge.yaml\n  mqedge doctor --offline",
		Args:    takes(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := config.find(cmd, args)
			if err != nil {
				return err
			}
			if file != "" && usesDefaultConfig(cmd, args) {
				fmt.Fprintln(cmd.ErrOrStderr(), "using the configuration file", file)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			return examine(ctx, cmd.OutOrStdout(), file, o, asJSON)
		},
	}
	config.add(cmd)
	jsonFlag(cmd, &asJSON)
	cmd.Flags().BoolVar(&o.Offline, "offline", false, "do not resolve names, publish messages, or contact endpoints and Docker")
	cmd.Flags().StringVar(&o.Root, "root", "/", "if doctor runs in a container, the `DIR` below which the host's /proc and /sys are mounted")
	cmd.MarkFlagDirname("root")
	return cmd
}

func examine(ctx context.Context, out io.Writer, file string, o doctor.Options, asJSON bool) error {
	if _, err := os.Stat(o.Root); err != nil {
		return fmt.Errorf("--root: %w", err)
	}
	if file != "" {
		c, problems := edge.Load(file)
		if problems.Err() != nil {
			if asJSON {
				if err := printProblems(out, problems); err != nil {
					return err
				}
				return &failure{code: exitUsage}
			}
			for _, p := range problems {
				fmt.Fprintln(out, p)
			}
			return &failure{code: exitUsage}
		}
		o.Config = c
	}
	h := doctor.Read(ctx, o)
	if path, err := filepath.Abs(file); err == nil && o.Config != nil && o.Root == "/" {
		doctor.ReadRunner(h, runnerOf(ctx, path, h.Processes), path)
	}
	if o.Config != nil && !o.Offline {
		doctor.Ask(ctx, h, o)
		running := runningUpstreams(ctx, o.Config)
		h.Unmatched = unmatchedNodes(o.Config, running)
		doctor.CheckDelivery(ctx, h, o.Config, discoveredEndpoints(running))
	}
	if err := ctx.Err(); err != nil {
		return &failure{code: exitFailed, err: errors.New("interrupted")}
	}
	report := doctor.Examine(o.Config, h)
	if asJSON {
		if err := printJSON(out, report); err != nil {
			return err
		}
	} else {
		fmt.Fprint(out, report.Text(terminalWidth()))
	}
	if !report.Clean() {
		return &failure{code: exitFailed}
	}
	return nil
}

// runningUpstreams asks the edge that runs with this configuration. It returns nil if none runs, or if the file says all that doctor needs.
func runningUpstreams(ctx context.Context, c *configs.Config) []admin.Upstream {
	if c.Admin.Bind == "" || !doctor.NeedsRunningEdge(c) {
		return nil
	}
	client := admin.NewClient(c.Admin.Bind)
	if c.Admin.ProtectReads {
		client.Token, _ = readConfiguredToken(c.Admin.TokenFile) // The check of the configuration reports a file that cannot be read.
	}
	status, err := client.Status(ctx)
	if err != nil {
		return nil
	}
	return status.Upstreams
}

// unmatchedNodes returns, by upstream, the EMQX nodes that lack their hooks and that the running edge cannot match to endpoints. It returns
// nil if no edge runs, or if the edge gets no reports about hooks.
func unmatchedNodes(c *configs.Config, running []admin.Upstream) map[string][]string {
	if running == nil || !doctor.LearnsOfHooks(c) {
		return nil
	}
	unmatched := make(map[string][]string)
	for _, u := range running {
		for _, n := range u.UnmatchedNodes {
			unmatched[u.Name] = append(unmatched[u.Name], fmt.Sprintf("%q  %s", n.Node, n.Reason))
		}
	}
	return unmatched
}

func discoveredEndpoints(running []admin.Upstream) map[string][]balancer.Endpoint {
	all := make(map[string][]balancer.Endpoint)
	for _, u := range running {
		for _, e := range u.Endpoints {
			if e.Absent == "" && e.Source != "static" {
				all[u.Name] = append(all[u.Name], balancer.Endpoint{Addr: e.Address, Name: e.Name, Node: e.Node})
			}
		}
	}
	return all
}
