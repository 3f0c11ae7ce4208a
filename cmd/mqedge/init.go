package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/starter"
)

// The files that init creates.
const (
	initFile     = "mqedge.yaml"
	sidecarFile  = "sidecar.yaml"
	testCertFile = "cert.pem"
	testKeyFile  = "key.pem"
)

func newInit() *cobra.Command {
	var s starter.Setup
	var offline bool
	cmd := &cobra.Command{
		Use:        "init NODE...",
		Short:      "Write the recommended configuration for some EMQX nodes",
		SuggestFor: []string{"setup", "new"},
		Long: `Write mqedge.yaml into the current directory, with TLS in front of these EMQX nodes.
A NODE is a host, with a port unless that is 1883. A single NODE can also be a name
with the addresses of all nodes. No file is ever overwritten. In the container image,
init writes into the directory that is mounted at /etc/mqedge.

init asks each node whether it expects the PROXY protocol. With 2 to 30 nodes it also
tries the delivery check, which publishes a few test messages, and with --live-moves a
takeover. It writes what works, and prints what to change in EMQX to get the rest.

Without --cert it creates a test certificate, cert.pem and key.pem. With --hooks and
nodes on other hosts it also writes sidecar.yaml, which must run beside each of them.

Exit codes: 0 success, 1 a file exists, a node does not respond, or the nodes disagree,
2 wrong usage. Nothing is written unless it is 0.`,
		Example: `  mqedge init 127.0.0.1
  mqedge init 10.0.0.11 10.0.0.12 10.0.0.13:1884 --live-moves \
      --cert fullchain.pem --key privkey.pem`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("init needs the address of at least one EMQX node")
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
			if err := completeSetup(&s, args); err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			r := initReport{out: cmd.OutOrStdout()}
			addresses := r.locate(&s, lookUpHosts(ctx, s.Nodes))
			s.Large = len(addresses) > starter.MaxCheckedNodes
			if err := checkAbsent(s); err != nil {
				return &failure{exitFailed, err}
			}
			if offline {
				r.assume(s)
			} else if err := r.survey(ctx, &s, addresses); err != nil {
				return &failure{exitFailed, fmt.Errorf("%w\nnothing was written", err)}
			}
			if err := writeSetup(&s); err != nil {
				return &failure{exitFailed, err}
			}
			r.conclude(s)
			return nil
		},
	}
	cmd.Flags().StringVar(&s.Bind, "bind", "0.0.0.0:8883", "`ADDRESS` or port at which devices connect")
	cmd.Flags().StringVar(&s.Cert, "cert", "", "`FILE` with the certificate and its intermediate certificates")
	cmd.Flags().StringVar(&s.Key, "key", "", "`FILE` with the private key")
	cmd.Flags().BoolVar(&s.LiveMoves, "live-moves", false, "keep devices connected while their node is drained")
	cmd.Flags().StringVar(&s.SessionExpiry, "session-expiry", "", "EMQX's mqtt.session_expiry_interval as a `DURATION`, to move all persistent sessions of MQTT 3 live")
	cmd.Flags().StringSliceVar(&s.Hooks, "hooks", nil, "balance EMQX's hooks over the hook servers at these `ADDRESSES`, separated by commas")
	cmd.Flags().BoolVar(&offline, "offline", false, "do not contact the nodes, and assume that they allow everything")
	return cmd
}

// completeSetup adds the nodes and the default ports, and reports mistakes in the command line.
func completeSetup(s *starter.Setup, nodes []string) error {
	if (s.Cert == "") != (s.Key == "") {
		return errors.New("--cert and --key belong together: give both, or neither for a test certificate")
	}
	if err := checkSessionExpiry(*s); err != nil {
		return err
	}
	for node := range strings.SplitSeq(strings.Join(nodes, ","), ",") { // As with --hooks.
		address := starter.WithPort(node, "1883")
		if slices.Contains(s.Nodes, address) {
			return fmt.Errorf("the node %s is given twice", address)
		}
		s.Nodes = append(s.Nodes, address)
	}
	if _, err := strconv.Atoi(s.Bind); err == nil {
		s.Bind = "0.0.0.0:" + s.Bind
	}
	s.Bind = starter.WithPort(s.Bind, "8883")
	_, problems := configs.Parse(initFile, s.File())
	var mistakes []error
	for _, p := range problems {
		if !p.Warning {
			mistakes = append(mistakes, fmt.Errorf("%s: %s", argumentOf(p.Path), p.Message))
		}
	}
	if len(mistakes) > 0 {
		return &failure{exitUsage, errors.Join(mistakes...)}
	}
	return nil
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

// checkAbsent fails early if a file is in the way, so that no node is asked in vain.
func checkAbsent(s starter.Setup) error {
	names := []string{initFile}
	if s.NeedsSidecars() {
		names = append(names, sidecarFile)
	}
	for _, name := range names {
		if _, err := os.Lstat(name); err == nil {
			return fmt.Errorf("%s already exists and was not changed: rename it, or run init in another directory", name)
		}
	}
	for _, name := range []string{testCertFile, testKeyFile} {
		if _, err := os.Lstat(name); err == nil && s.Cert == "" {
			return fmt.Errorf("%s already exists and was not changed: to use it, add --cert %s --key %s", name, testCertFile, testKeyFile)
		}
	}
	return nil
}

// writeSetup creates the configuration, with a test certificate if there is no other. After a failure it leaves no file behind.
func writeSetup(s *starter.Setup) error {
	type file struct {
		name    string
		content []byte
		mode    os.FileMode
	}
	var files []file
	if s.Cert == "" {
		host, _, _ := net.SplitHostPort(s.Bind)
		cert, key, err := starter.TestCertificate(net.ParseIP(host))
		if err != nil {
			return fmt.Errorf("cannot create a test certificate: %w", err)
		}
		s.Cert, s.Key, s.TestCertificate = testCertFile, testKeyFile, true
		files = []file{{testCertFile, cert, 0o644}, {testKeyFile, key, 0o600}}
	}
	files = append(files, file{initFile, s.File(), 0o644})
	if s.NeedsSidecars() {
		files = append(files, file{sidecarFile, s.SidecarFile(), 0o644})
	}
	for i, f := range files {
		if err := createFile(f.name, f.content, f.mode); err != nil {
			for _, written := range files[:i] {
				err = errors.Join(err, os.Remove(written.name))
			}
			return err
		}
	}
	return nil
}
