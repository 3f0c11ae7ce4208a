//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/mqedge/mqedge/bench/exchange"
	"github.com/mqedge/mqedge/bench/peers"
	"github.com/mqedge/mqedge/bench/process"
)

const (
	upgradePause  = 3 * time.Second  // before each upgrade, and after the last one
	upgradeSettle = 20 * time.Second // for messages on their way at the end
)

// upgradeSettings select what `bench upgrade` does.
type upgradeSettings struct {
	conns, upgrades int
	loops           int // 0 leaves the number to mqedge.
	rate            float64
	kill, command   bool
	mqedge          string
	endpoints       []string // of a real broker; empty: this program's
	webSockets      []string
}

func parseUpgrade(args []string) (s upgradeSettings, err error) {
	flags := flag.NewFlagSet("bench upgrade", flag.ContinueOnError)
	flags.IntVar(&s.conns, "conns", 9000, "connections: a fifth each over TCP, TLS 1.2, TLS 1.3, WebSocket, and WebSocket with TLS")
	flags.IntVar(&s.upgrades, "upgrades", 10, "upgrades, one after the other")
	flags.IntVar(&s.loops, "loops", 0, "event loops of mqedge, which imitate a host with so many cores; 0 is one for each real core")
	flags.Float64Var(&s.rate, "rate", 1000, "messages a second over all connections")
	flags.BoolVar(&s.kill, "kill", false, "kill each new process when it has taken over half of the connections")
	flags.BoolVar(&s.command, "command", false, "run 'mqedge upgrade' instead of sending SIGUSR2")
	flags.StringVar(&s.mqedge, "mqedge", "", "mqedge binary; built from ./cmd/mqedge when empty")
	endpoints := flags.String("endpoints", "", "real brokers, by comma, which expect PROXY protocol; otherwise the benchmark's own")
	webSockets := flags.String("websocket-endpoints", "", "their listeners for WebSocket, without PROXY protocol")
	if err := flags.Parse(args); err != nil {
		return s, err
	}
	s.endpoints, s.webSockets = list(*endpoints), list(*webSockets)
	switch {
	case flags.NArg() > 0:
		return s, fmt.Errorf("unexpected %q; see bench upgrade --help", flags.Arg(0))
	case s.conns < exchange.Kinds || s.upgrades < 1 || s.rate <= 0:
		return s, fmt.Errorf("at least %d connections, an upgrade and a message are needed", exchange.Kinds)
	case s.loops < 0:
		return s, errors.New("--loops must not be negative")
	case (len(s.endpoints) > 0) != (len(s.webSockets) > 0):
		return s, errors.New("real brokers need both --endpoints and --websocket-endpoints")
	}
	return s, nil
}

// upgrade replaces mqedge again and again while clients exchange messages through it. It fails if a connection or a message is lost.
func upgrade(ctx context.Context, args []string, out, progress io.Writer) error {
	s, err := parseUpgrade(args)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "bench-upgrade-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	certs, err := newCertificates(dir)
	if err != nil {
		return err
	}
	if s.mqedge == "" {
		if s.mqedge, err = build(ctx, dir); err != nil {
			return err
		}
	}
	if len(s.endpoints) == 0 {
		broker, err := startChild(ctx, "broker", "127.0.0.2:0", "127.0.0.3:0", "127.0.0.4:0")
		if err != nil {
			return err
		}
		defer broker.close()
		var addrs []string
		if err := broker.dec.Decode(&addrs); err != nil {
			return fmt.Errorf("broker: %w", err)
		}
		s.webSockets, s.endpoints = addrs[:1], addrs[1:]
	}
	cert := certs[ecdsaKey]
	proxy, err := peers.Mqedge(s.mqedge).Start(ctx, peers.Options{
		Dir: dir, Cert: cert.certFile, Key: cert.keyFile, Endpoints: s.endpoints, WebSockets: s.webSockets, Cores: s.loops,
	})
	if err != nil {
		return err
	}
	defer proxy.Stop()

	fmt.Fprintln(progress, host())
	a := proxy.Addrs
	log, err := os.Open(proxy.Output)
	if err != nil {
		return err
	}
	defer log.Close()
	u := &upgrades{
		upgradeSettings: s,
		options: exchange.Options{
			Addrs: exchange.Addrs{TCP: a[0], TLS: a[1], WebSocket: a[2], WebSocketTLS: a[3]},
			Conns: s.conns, CA: cert.pem, ServerName: serverName,
		},
		group: proxy.PID(), admin: proxy.AdminAddr, dir: dir, log: log, out: out, progress: progress, held: make(map[process.Connection]bool),
	}
	return u.run(ctx)
}

// upgrades is a run of `bench upgrade`.
type upgrades struct {
	upgradeSettings
	options  exchange.Options
	clients  *exchange.Clients
	group    int       // the process group of mqedge
	admin    string    // its admin address
	dir      string    // with its access log
	log      io.Reader // what it has written since the last read
	out      io.Writer
	progress io.Writer
	held     map[process.Connection]bool // that a killed process had taken over
}

func (u *upgrades) run(ctx context.Context) (err error) {
	if u.clients, err = exchange.Connect(ctx, u.options); err != nil {
		return err
	}
	publishing, stop := context.WithCancel(ctx)
	defer stop()
	published := make(chan struct{})
	go func() {
		defer close(published)
		u.clients.Publish(publishing, u.rate)
	}()
	failed := u.upgradeAll(ctx)
	stop()
	<-published
	u.clients.Settle(ctx, upgradeSettle)
	result := u.clients.Close()
	ends, err := u.stop(ctx)
	if err != nil {
		return errors.Join(failed, err)
	}
	return errors.Join(append(u.report(result, ends), failed)...)
}

func (u *upgrades) upgradeAll(ctx context.Context) error {
	fmt.Fprintln(u.out, "| upgrade | begins at | takes | connections | loops in use | PSS before | during | after |")
	fmt.Fprintln(u.out, "|---|---|---|---|---|---|---|---|")
	for n := 1; n <= u.upgrades && u.clients.Open() > 0; n++ {
		if err := pause(ctx, upgradePause); err != nil {
			return err
		}
		if err := u.upgradeOnce(ctx, n); err != nil {
			return fmt.Errorf("upgrade %d: %w", n, err)
		}
	}
	return pause(ctx, upgradePause)
}
