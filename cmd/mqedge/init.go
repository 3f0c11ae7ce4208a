package main

import (
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

const sessionExpiryUsage = "the `DURATION` in EMQX's setting mqtt.session_expiry_interval, such as 2h; " +
	"without this value, a drain has to disconnect some MQTT 3 clients with persistent sessions"

func newInit() *cobra.Command {
	var s starter.Setup
	var offline bool
	var from string
	var credentials loginFlags
	cmd := &cobra.Command{
		Use:        "init [NODE... | PORT...]",
		Short:      "Write the recommended configuration for your EMQX nodes",
		SuggestFor: []string{"setup", "new"},
		Long: `Write mqedge.yaml in the current directory, or in /etc/mqedge in the container image,
with a configuration that terminates TLS in front of the given EMQX nodes. Each NODE is
HOST or HOST:PORT, and the default port is 1883. A single NODE can also be a DNS name
that resolves to all nodes. Without --cert, init creates a self-signed test certificate
in cert.pem and key.pem. init never overwrites a file, and writes nothing if it fails.

With the test certificate, the edge listens only on 127.0.0.1, unless --bind names a
host, as in --bind 0.0.0.0:8883. With --cert, it listens on all addresses. So it does in
a container with its own network, where Docker's -p decides who can connect.

init tests whether the nodes expect the PROXY protocol. With 2 to 30 nodes, it tries
the delivery check, which publishes a few messages to see whether they form one
cluster. With --live-moves, it tests how they hand over sessions, and whether they have
mqtt.ignore_loop_deliver. init writes a setting only if its test succeeds, and otherwise
says what to change in EMQX. If EMQX needs a login, add --username and --password-file.

With --gossip, --docker or --offline, init tests no node. It then writes the delivery
check, which --fast-failover needs, only if you give --username and --password-file.
For --live-moves, it writes only move: live. To add the rest once the nodes are up, run
init --from mqedge.yaml --live-moves, which asks the running edge for discovered nodes.

--gossip and --docker write the key file gossip.keys unless it exists. --gossip also
writes agent.yaml for the agent on each EMQX host. The arguments are then the MQTT
ports of the nodes on a host. Join several ports of one node with +, as in 1883+8883.
With --docker as well, each agent finds the containers on its own host.

If the nodes are not on this host, --hooks also writes sidecar.yaml. Run mqedge with
that file on each node's host, to balance the node's hook calls. With --gossip, the
agents balance these calls instead.

--from FILE adds what your flags ask for to an existing configuration, writes the
result to FILE.new, and shows a diff. With both --from and --gossip, init writes or
extends an agent file for each host in FILE, and needs no PORT if EMQX reports its node
names.

Exit codes:
  0  success
  1  a file already exists, a node does not respond, or only some of the nodes
     expect the PROXY protocol
  2  the command line is invalid`,
		Example: `  mqedge init 127.0.0.1
  mqedge init 10.0.0.11 10.0.0.12 10.0.0.13:1884 --live-moves \
      --cert fullchain.pem --key privkey.pem
  mqedge init --gossip 10.0.0.1,10.0.0.2 21871 21872
  mqedge init --docker
  mqedge init --from /etc/mqedge/mqedge.yaml --gossip 10.0.0.1,10.0.0.2`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("gossip") && !s.HasAgents() {
				return errors.New("--gossip is empty: give it the address of at least one edge")
			}
			if len(args) == 0 && !s.Discovers() && !cmd.Flags().Changed("from") {
				return errors.New("init needs the address of at least one EMQX node, or --gossip or --docker")
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if configs.InImage() {
				if err := enterMountedDirectory(); err != nil {
					return &failure{exitFailed, err}
				}
			}
			if cmd.Flags().Changed("from") {
				extension := initFrom{file: from, setup: s, offline: offline, report: newInitReport(cmd)}
				return extension.run(cmd, args, credentials)
			}
			if err := completeSetup(&s, args); err != nil {
				return err
			}
			login, err := credentials.read()
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			r := newInitReport(cmd)
			r.login = login
			addresses := r.applyHostLookups(&s, survey.LookUpHosts(ctx, s.Nodes))
			if err := checkAbsent(s); err != nil {
				return &failure{exitFailed, err}
			}
			wantsFastFailover := s.FastFailover
			if offline || s.Discovers() {
				r.skipSurvey(ctx, &s, addresses)
			} else if err := r.runSurvey(ctx, &s, addresses); err != nil {
				return &failure{exitFailed, fmt.Errorf("%w\nnothing was written", err)}
			}
			written, err := writeSetup(&s)
			if err != nil {
				return &failure{exitFailed, err}
			}
			if err := r.setAsideEarlierState(s); err != nil {
				return &failure{exitFailed, errors.Join(err, removeFiles(written))}
			}
			if wantsFastFailover {
				r.adviseFastFailover(s)
			}
			r.printSummary(s, written)
			return nil
		},
	}
	cmd.Flags().StringVar(&s.Bind, "bind", defaultTLSPort, "the `ADDRESS` or port on which the edge listens for devices")
	cmd.Flags().StringVar(&s.Cert, "cert", "", "the `FILE` with the server certificate, followed by its intermediate certificates")
	cmd.Flags().StringVar(&s.Key, "key", "", "the `FILE` with the private key for the certificate in --cert")
	cmd.Flags().BoolVar(&s.LiveMoves, "live-moves", false, "configure live moves, which keep devices connected while their node is drained")
	cmd.Flags().StringVar(&s.SessionExpiry, "session-expiry", "", sessionExpiryUsage)
	cmd.Flags().StringVar(&s.Grace, "grace", "", graceUsage)
	cmd.Flags().BoolVar(&s.FastFailover, "fast-failover", false,
		"disconnect the devices of a node that hangs, so that they reconnect elsewhere")
	cmd.Flags().StringSliceVar(&s.Hooks, "hooks", nil, "balance EMQX's hooks over the hook servers at these `ADDRESSES`, separated by commas")
	cmd.Flags().StringSliceVar(&s.Edges, "gossip", nil, "let agents on the EMQX hosts announce the nodes to the edges at these `ADDRESSES`, separated by commas")
	cmd.Flags().BoolVar(&s.Docker, "docker", false, "use the Docker containers on this host that have the label mqedge.service=emqx")
	cmd.Flags().BoolVar(&offline, "offline", false, "do not contact the nodes")
	cmd.Flags().StringVar(&from, "from", "", "extend a copy of this configuration `FILE`, instead of writing a new one")
	credentials.add(cmd)
	return cmd
}

// completeSetup adds the nodes and the default ports, and reports mistakes in the command line.
func completeSetup(s *starter.Setup, args []string) error {
	if (s.Cert == "") != (s.Key == "") {
		return errors.New("--cert and --key belong together: give both, or neither for a test certificate")
	}
	if err := errors.Join(checkSessionExpiry(*s), checkGrace(*s)); err != nil {
		return err
	}
	complete := completeNodes
	if s.Discovers() {
		complete = completeDiscovery
	}
	if err := complete(s, args); err != nil {
		return err
	}
	chooseBind(s, isBehindDockerPorts())
	return checkConfigurations(*s)
}

func checkConfigurations(s starter.Setup) error {
	for _, f := range configurationsOf(s) {
		if err := checkConfiguration(f); err != nil {
			return &failure{exitUsage, err}
		}
	}
	return nil
}

func completeNodes(s *starter.Setup, args []string) error {
	for _, node := range splitAtCommas(args) {
		address := starter.WithPort(node, "1883")
		if slices.Contains(s.Nodes, address) {
			return fmt.Errorf("the node %s is given twice", address)
		}
		s.Nodes = append(s.Nodes, address)
	}
	return nil
}

// splitAtCommas lets arguments be lists, as the value of --hooks is.
func splitAtCommas(args []string) (items []string) {
	for _, arg := range args {
		items = append(items, strings.Split(arg, ",")...)
	}
	return items
}

// checkConfiguration reports the mistakes in a file that is not written yet as mistakes in the command line.
func checkConfiguration(f setupFile) error {
	_, problems := configs.Parse(f.name, f.content)
	var mistakes []error
	for _, p := range problems {
		isKeyToCreate := p.Path == "gossip.key_file" && !isPresent(gossipKeyFile)
		if !p.Warning && !isKeyToCreate {
			mistakes = append(mistakes, fmt.Errorf("%s: %s", argumentOf(p.Path), p.Message))
		}
	}
	return errors.Join(mistakes...)
}

func checkSessionExpiry(s starter.Setup) error {
	if s.SessionExpiry == "" {
		return nil
	}
	if !s.LiveMoves {
		return errors.New("--session-expiry is only for live moves: add --live-moves")
	}
	expiry, err := configs.ParseDuration(s.SessionExpiry)
	if err != nil {
		return fmt.Errorf("--session-expiry: %w", err)
	}
	if expiry < time.Second {
		return errors.New("--session-expiry is below the minimum of 1s: leave it out if EMQX keeps no sessions")
	}
	return nil
}

// argumentOf returns the part of the command line that a key of the file comes from.
func argumentOf(key string) string {
	switch {
	case strings.HasPrefix(key, "gossip.docker"):
		return "--docker, with DOCKER_HOST"
	case strings.HasPrefix(key, "gossip."):
		return "--gossip"
	case strings.HasPrefix(key, "upstreams.hooks"):
		return "--hooks"
	case strings.HasPrefix(key, "upstreams."):
		return "NODE"
	case strings.HasSuffix(key, "key_file"):
		return "--key"
	case strings.Contains(key, ".tls"):
		return "--cert"
	}
	return "--bind"
}
