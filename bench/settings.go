//go:build linux

package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/bench/peers"
)

// settings select what is measured, and for how long.
type settings struct {
	only      []string // scenarios; empty is all
	peers     []string // names; empty is all
	quick     bool
	rounds    int
	alternate bool   // Each round measures all scenarios, instead of each scenario having all its rounds in a row.
	out       string // folder for the files; "" for a temporary folder
	mqedge    string // path of the binary; "" to build it

	libcrypto string   // path of the binary with the tag libcrypto; "" to build it
	compare   []string // paths of other builds of mqedge
	root      peers.Root

	otherNginx, otherHAProxy []string // The paths of further builds, which are measured beside the builds of root.

	idleConns int
	settle    time.Duration // between the last message and the measurement of memory
	warmUp    time.Duration
	window    time.Duration
	bulk      int64         // total bytes of all streams
	setups    int           // TLS connections
	callFor   time.Duration // calls and requests

	memoryRounds int  // for scenarios with little variation
	extendsNoisy bool // Scenarios with much variation get as many rounds as they need.
}

func parse(args []string) (settings, error) {
	s := settings{
		rounds: 3, memoryRounds: 2, extendsNoisy: true, idleConns: 4000, settle: 15 * time.Second,
		warmUp: 500 * time.Millisecond, window: 3 * time.Second, bulk: 512 << 20, setups: 1500, callFor: 2 * time.Second,
	}
	quick := settings{
		quick: true, rounds: 2, memoryRounds: 1, idleConns: 2000, settle: 2 * time.Second,
		warmUp: 500 * time.Millisecond, window: 2 * time.Second, bulk: 192 << 20, setups: 600, callFor: 800 * time.Millisecond,
	}

	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.Usage = func() {
		fmt.Fprint(flags.Output(), "bench [flags]: measure; bench plot FILE: tables and chart of an earlier run; bench soak [flags]: see bench soak --help\n\n")
		flags.PrintDefaults()
	}
	isQuick := flags.Bool("quick", false, "under three minutes: fewer rounds and scenarios, shorter windows, only default configurations")
	only := flags.String("only", "", "scenarios, separated by commas: "+strings.Join(names(), ", "))
	chosen := flags.String("peers", "", "proxies, separated by commas: nginx, nginx-4k, nginx-64k, nginx-grpc, nginx-limit, haproxy, haproxy-4k, haproxy-64k, haproxy-grpc, haproxy-limit, each also with -w1, nginx-setup-w1, haproxy-setup-w1, mqedge, mqedge-limit, mqedge-live, mqedge-translate, mqedge-terminate, mqedge-translate-terminate, mqedge-go, mqedge-libcrypto; the variants of a further build are named like nginx@aws-lc-4k-w1")
	rounds := flags.Int("rounds", 0, "rounds of each scenario; 0 is 3 (15 for storm-ecdsa, 45 for storm-latency), or 2 with --quick")
	alternate := flags.Bool("alternate", false, "measure every scenario in each round, to compare scenarios with each other")
	conns := flags.Int("conns", 0, "clients in idle-* and broadcast; 0 is 4,000, or 2,000 with --quick")
	out := flags.String("out", "", "directory for bench.json and bench.svg")
	binary := flags.String("mqedge", "", "mqedge binary; built from ./cmd/mqedge when empty")
	libcrypto := flags.String("mqedge-libcrypto", "", "mqedge binary with the tag libcrypto, for the scenarios with RSA; built when empty")
	compare := flags.String("compare", "", "other mqedge binaries to measure in the same rounds, separated by commas")
	root := flags.String("peers-root", "", "directory made by debootstrap, whose nginx and HAProxy run instead of the host's")
	otherNginx := flags.String("other-nginx", "", "paths of further builds of nginx to measure in the same rounds, separated by commas; the file nginx-aws-lc is called nginx@aws-lc")
	otherHAProxy := flags.String("other-haproxy", "", "paths of further builds of HAProxy, like --other-nginx")
	if err := flags.Parse(args); err != nil {
		return settings{}, err
	}
	if flags.NArg() > 0 {
		return settings{}, fmt.Errorf("unexpected %q; see --help", flags.Arg(0))
	}

	if *isQuick {
		s = quick
	}
	if *rounds > 0 {
		s.rounds, s.extendsNoisy = *rounds, false
	}
	if *conns > 0 {
		s.idleConns = *conns
	}
	s.only, s.peers, s.out, s.mqedge, s.libcrypto = list(*only), list(*chosen), *out, *binary, *libcrypto
	s.compare, s.alternate = list(*compare), *alternate
	s.otherNginx, s.otherHAProxy = list(*otherNginx), list(*otherHAProxy)
	s.root = peers.Root(*root)
	if err := s.root.Check(); err != nil {
		return settings{}, fmt.Errorf("--peers-root: %w", err)
	}
	for _, name := range s.only {
		if !slices.Contains(names(), name) {
			return settings{}, fmt.Errorf("no scenario %q; there are %s", name, strings.Join(names(), ", "))
		}
	}
	return s, nil
}

// checkPeers returns an error if --peers has an unknown name. The run would otherwise lack that proxy without saying so.
func (set settings) checkPeers(further []peers.Peer) error {
	known := slices.Concat(peers.All("mqedge", set.root), further, []peers.Peer{peers.MqedgeLibcrypto("")})
	for _, other := range set.compare {
		known = append(known, peers.OtherBuild(other))
	}
	for _, name := range set.peers {
		if !slices.ContainsFunc(known, func(p peers.Peer) bool { return p.Name == name }) {
			return fmt.Errorf("--peers: there is no proxy %q; --help lists the names", name)
		}
	}
	return nil
}

func list(s string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, ",")
}

// wanted reports whether name is in the list, or the list is empty.
func wanted(list []string, name string) bool { return len(list) == 0 || slices.Contains(list, name) }
