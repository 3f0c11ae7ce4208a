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

func newInit() *cobra.Command {
	var s starter.Setup
	var offline bool
	var from string
	var credentials loginFlags
	cmd := &cobra.Command{
		Use:        "init [NODE... | PORT...]",
		Short:      "Write the recommended configuration for your EMQX nodes",
		SuggestFor: []string{"setup", "new"},
		Long: `Write mqedge.yaml into the current directory, with TLS in front of these EMQX nodes.
A NODE is a host, with a port unless that is 1883. A single NODE can also be a name
that resolves to all nodes. No file is ever overwritten. In the container image, init
writes into the directory mounted at /etc/mqedge.

init probes whether each node expects the PROXY protocol. With 2 to 30 nodes it also
tries the delivery check, which publishes a few test messages, and with --live-moves a
takeover. It writes what works, and prints what to change in EMQX to get the rest. If
EMQX needs a login, add --username and --password-file.

With --gossip or --docker the edge uses service discovery, and no node is probed.
--gossip also writes agent.yaml for all EMQX hosts, and gossip.keys unless it exists.
Each PORT is the MQTT port of a node on such a host; join several ports of one node
with +. --docker finds the containers with the label mqedge.service=emqx: on the
edge's host, or with --gossip on the agents' hosts.

Without --cert it creates a self-signed test certificate, cert.pem and key.pem. With
--hooks and nodes on other hosts it also writes sidecar.yaml, which must run beside
each of them. With --gossip, the agents serve the hooks instead.

--fast-failover needs the delivery check, which requires a login if no node is probed.

With --from, init adds discovery, --hooks, --live-moves, --fast-failover or the login to a
copy of FILE, named FILE.new, and shows a diff. Names, comments and listed endpoints
stay. --gossip writes an agent file for each host in that list, and needs each PORT
only if EMQX does not name its nodes. Agent files beside FILE are extended too.

Exit codes: 0 success, 1 a file exists, a node does not respond, or the nodes disagree,
2 wrong usage. Nothing is written on failure.`,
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
			addresses := r.locate(&s, survey.LookUpHosts(ctx, s.Nodes))
			if err := checkAbsent(s); err != nil {
				return &failure{exitFailed, err}
			}
			wantsFastFailover := s.FastFailover
			if offline || s.Discovers() {
				r.assume(ctx, &s, addresses)
			} else if err := r.survey(ctx, &s, addresses); err != nil {
				return &failure{exitFailed, fmt.Errorf("%w\nnothing was written", err)}
			}
			written, err := writeSetup(&s)
			if err != nil {
				return &failure{exitFailed, err}
			}
			if wantsFastFailover {
				r.adviseFastFailover(s)
			}
			r.conclude(s, written)
			return nil
		},
	}
	cmd.Flags().StringVar(&s.Bind, "bind", "0.0.0.0:8883", "`ADDRESS` or port at which devices connect")
	cmd.Flags().StringVar(&s.Cert, "cert", "", "`FILE` with the certificate and its intermediate certificates")
	cmd.Flags().StringVar(&s.Key, "key", "", "`FILE` with the private key")
	cmd.Flags().BoolVar(&s.LiveMoves, "live-moves", false, "keep devices connected while their node is drained")
	cmd.Flags().StringVar(&s.SessionExpiry, "session-expiry", "", "EMQX's mqtt.session_expiry_interval as a `DURATION`, to move all persistent MQTT 3 sessions live")
	cmd.Flags().BoolVar(&s.FastFailover, "fast-failover", false, "disconnect the devices of a node that hangs or is outside its cluster")
	cmd.Flags().StringSliceVar(&s.Hooks, "hooks", nil, "balance EMQX's hooks over the hook servers at these `ADDRESSES`, separated by commas")
	cmd.Flags().StringSliceVar(&s.Edges, "gossip", nil, "let agents announce the nodes to the edges at these `ADDRESSES`, separated by commas")
	cmd.Flags().BoolVar(&s.Docker, "docker", false, "find the nodes by the labels of their containers")
	cmd.Flags().BoolVar(&offline, "offline", false, "do not contact the nodes, and write the delivery check only with a login")
	cmd.Flags().StringVar(&from, "from", "", "extend a copy of this configuration `FILE`, instead of writing a new one")
	credentials.add(cmd)
	return cmd
}

// completeSetup adds the nodes and the default ports, and reports mistakes in the command line.
func completeSetup(s *starter.Setup, args []string) error {
	if (s.Cert == "") != (s.Key == "") {
		return errors.New("--cert and --key belong together: give both, or neither for a test certificate")
	}
	if err := checkSessionExpiry(*s); err != nil {
		return err
	}
	complete := completeNodes
	if s.Discovers() {
		complete = completeDiscovery
	}
	if err := complete(s, args); err != nil {
		return err
	}
	if isNumber(s.Bind) {
		s.Bind = "0.0.0.0:" + s.Bind
	}
	s.Bind = starter.WithPort(s.Bind, "8883")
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
