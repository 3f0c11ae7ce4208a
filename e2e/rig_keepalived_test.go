package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// The hosts get the interface and the addresses that deploy/keepalived names, so that keepalived's files are used unchanged.
const (
	keepalivedFiles = "../deploy/keepalived"
	sharedIP        = "192.0.2.10"
	sharedAddress   = sharedIP + ":8883"
)

// edgePair is two hosts for edges, and a third one for the brokers and clients.
type edgePair struct {
	t      testing.TB
	a, b   *host
	others *host
	pki    *authority
	config string

	pingEvery time.Duration // How often the clients send something.
}

func newEdgePair(t testing.TB, name string) *edgePair {
	t.Helper()
	testneed.Program(t, "keepalived")
	n := newInternet(t, name, 3)
	p := &edgePair{t: t, a: n.hosts[0], b: n.hosts[1], others: n.hosts[2], pki: newAuthority(t), pingEvery: time.Second}
	for h, addresses := range map[*host][]string{p.a: {"192.0.2.11"}, p.b: {"192.0.2.12"}, p.others: {"192.0.2.21", "192.0.2.22"}} {
		n.ip("-n", h.namespace, "link", "set", "data", "down")
		n.ip("-n", h.namespace, "link", "set", "data", "name", "eth0", "up")
		for _, address := range addresses {
			n.ip("-n", h.namespace, "address", "add", address+"/24", "dev", "eth0")
		}
	}
	pair, tickets := p.pki.server(), filepath.Join(t.TempDir(), "ticket-keys")
	mustWrite(t, tickets, []byte(ticketSecret(1)))
	p.config = strings.NewReplacer("/etc/mqedge/cert.pem", pair.cert, "/etc/mqedge/key.pem", pair.key, "/etc/mqedge/ticket-keys", tickets).
		Replace(string(mustRead(t, filepath.Join(keepalivedFiles, "mqedge.yaml")))) + "admin: {bind: 127.0.0.1:9901}\ndrain: {}\n" // The harness would replace these defaults.
	return p
}

// startBrokers serves both endpoints.
func (p *edgePair) startBrokers() {
	serveFake(p.t, p.others.listen("0.0.0.0:1883"), func(c net.Conn) {
		header := make([]byte, 16) // The fixed part of a PROXY v2 header.
		if _, err := io.ReadFull(c, header); err == nil {
			io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint16(header[14:])))
			acknowledge(c)
		}
	})
}

// startEdge starts an edge on the host. The end of the test kills it, because it may be in a long drain.
func (p *edgePair) startEdge(h *host, config string) *upgradable {
	p.t.Helper()
	e := newUpgradable(p.t, config)
	h.adopt(e.edge)
	e.launch()
	p.t.Cleanup(e.crash)
	e.awaitReady()
	return e
}

// crash kills the process that serves, if there still is one.
func (l *upgradable) crash() {
	if len(l.pids) == 0 {
		l.cmd.Process.Kill()
	} else {
		syscall.Kill(l.current(), syscall.SIGKILL)
	}
	l.exit()
}

// checkEnvironment lets mqedge-check find mqedge in a directory.
func checkEnvironment(dir string) []string {
	return append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "GORACE=atexit_sleep_ms=0")
}

// startKeepalived installs the shipped files in the host's /etc/keepalived, and runs keepalived until the end of the test.
func (p *edgePair) startKeepalived(h *host, conf string) {
	p.t.Helper()
	p.startKeepalivedWith(h, string(mustRead(p.t, filepath.Join(keepalivedFiles, conf))))
}

// keepalived is a running keepalived.
type keepalived struct {
	file string // Its configuration.
	pid  int
	log  *testlog.Buffer
}

// startKeepalivedWith is startKeepalived with the text of another configuration.
func (p *edgePair) startKeepalivedWith(h *host, config string) keepalived {
	t := p.t
	t.Helper()
	etc, dir := filepath.Join(h.etc(), "keepalived"), t.TempDir()
	must.Succeed(t, os.Mkdir(etc, 0o755))
	file := filepath.Join(etc, "keepalived.conf")
	mustWrite(t, file, []byte(config))
	writeProgram(t, filepath.Join(etc, "mqedge-check"), mustRead(t, filepath.Join(keepalivedFiles, "mqedge-check")))
	writeProgram(t, filepath.Join(etc, "mqedge"), mustRead(t, mqedge)) // The check runs as nobody, who cannot read the test's directories.
	cmd := h.command(testneed.Program(t, "keepalived"), "--dont-fork", "--vrrp", "--log-console", "--no-syslog",
		"--pid", filepath.Join(dir, "pid"), "--vrrp_pid", filepath.Join(dir, "vrrp-pid"))
	log := new(testlog.Buffer)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = checkEnvironment("/etc/keepalived"), log, log, patience()
	must.Succeed(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		if !finishes(t, "keepalived", func() { cmd.Wait() }) {
			cmd.Process.Kill()
		}
		if t.Failed() {
			t.Logf("keepalived on host %d:\n%s", h.number, log.String())
		}
	})
	eventually(t, func() string {
		if !strings.Contains(log.String(), "Entering BACKUP STATE") {
			return "keepalived has not seen its check pass"
		}
		return ""
	})
	return keepalived{file: file, pid: cmd.Process.Pid, log: log}
}

// hasSharedIP reports whether the host has the address that keepalived moves.
func (h *host) hasSharedIP() bool {
	h.of.t.Helper()
	out, err := exec.Command("ip", "-n", h.namespace, "address", "show", "to", sharedIP).Output()
	must.Succeed(h.of.t, err)
	return len(bytes.TrimSpace(out)) > 0
}

func (h *host) awaitSharedIP() {
	h.of.t.Helper()
	eventually(h.of.t, func() string {
		if !h.hasSharedIP() {
			return fmt.Sprintf("host %d does not have the shared address", h.number)
		}
		return ""
	})
}

// failoverClients are TLS clients of the shared address. Each pings regularly, and tries to reconnect once a second.
type failoverClients struct {
	size      int64
	pingEvery time.Duration
	connected atomic.Int64 // have connected at least once
	returned  atomic.Int64 // have connected at least twice
	accepted  atomic.Int64 // connections
	full      atomic.Int64 // reconnections without a resumed session
}

// keptTickets keeps a ticket after an interrupted handshake, which crypto/tls would discard.
type keptTickets struct{ tls.ClientSessionCache }

func (k keptTickets) Put(key string, session *tls.ClientSessionState) {
	if session != nil {
		k.ClientSessionCache.Put(key, session)
	}
}

// startClients returns when all are connected. Half of them use TLS 1.2.
func (p *edgePair) startClients(n int) *failoverClients {
	p.t.Helper()
	c := &failoverClients{size: int64(n), pingEvery: p.pingEvery}
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	p.t.Cleanup(func() {
		cancel()
		finishes(p.t, "the clients", running.Wait)
	})
	for i := range n {
		config := p.pki.trusting()
		config.MaxVersion = []uint16{tls.VersionTLS12, tls.VersionTLS13}[i%2]
		config.ClientSessionCache = keptTickets{tls.NewLRUClientSessionCache(1)}
		running.Go(func() { c.run(ctx, p.others, config, fmt.Sprint("device-", i)) })
	}
	c.await(p.t, "connected", &c.connected)
	return c
}

func (c *failoverClients) run(ctx context.Context, h *host, config *tls.Config, id string) {
	connections := 0
	accepted := func(resumed bool) {
		c.accepted.Add(1)
		if connections++; connections > 1 && !resumed {
			c.full.Add(1)
		}
		switch connections {
		case 1:
			c.connected.Add(1)
		case 2:
			c.returned.Add(1)
		}
	}
	second := time.NewTicker(time.Second)
	defer second.Stop()
	var d *device
	for {
		if d == nil || !d.survives(c.pingEvery) {
			d = nil
			if raw, err := h.dialContext(ctx, "tcp", sharedAddress); err == nil {
				context.AfterFunc(ctx, func() { raw.Close() })
				conn := tls.Client(raw, config)
				if d, err = introduce(conn, id, 0); err == nil {
					accepted(conn.ConnectionState().DidResume)
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-second.C:
		}
	}
}

// survives stays silent for a time and then pings. It returns false as soon as it learns that the connection has ended.
func (d *device) survives(silence time.Duration) bool {
	d.SetReadDeadline(time.Now().Add(silence))
	_, err := d.r.Peek(1)
	d.SetDeadline(time.Now().Add(patience()))
	return errors.Is(err, os.ErrDeadlineExceeded) && d.ping() == nil
}

// await waits until a counter includes all clients.
func (c *failoverClients) await(t testing.TB, what string, counter *atomic.Int64) {
	t.Helper()
	eventually(t, func() string {
		if n := counter.Load(); n < c.size {
			return fmt.Sprintf("%d of %d clients have %s", n, c.size, what)
		}
		return ""
	})
}
