//go:build linux

package peers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/heldport"
)

const (
	loopback = "127.0.0.99"

	startTimeout = 10 * time.Second
	stopTimeout  = 3 * time.Second
	pollInterval = 10 * time.Millisecond
	shownOfLog   = 2000 // bytes of a failed program's output
)

// Process is a running proxy.
type Process struct {
	Addr      string   // of the listener
	Addrs     []string // of all listeners: MQTT, and with Options.WebSockets also MQTT over TLS, WebSocket, and WebSocket over TLS
	AdminAddr string   // of mqedge; "" for other programs
	Output    string   // file with all that it has written

	cmd          *exec.Cmd
	ended        chan struct{}
	stop         sync.Once
	releasePorts func()
}

// Start runs the peer on a free port and waits until it accepts connections. Call Stop to end it.
func (p Peer) Start(ctx context.Context, opts Options) (_ *Process, err error) {
	listeners := 1
	if len(opts.WebSockets) > 0 {
		listeners = 4
	}
	ips := slices.Repeat([]string{cmp.Or(opts.IP, loopback)}, listeners)
	addrs, release, err := holdAddrs(append([]string{loopback}, ips...))
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			release()
		}
	}()
	admin, addrs := addrs[0], addrs[1:]
	config, err := p.writeConfig(ctx, settings{Options: opts, Addr: addrs[0], AdminAddr: admin, Addrs: addrs})
	if err != nil {
		return nil, fmt.Errorf("configure %s: %w", p.Name, err)
	}
	output, err := os.Create(filepath.Join(opts.Dir, p.Name+".out")) // also HAProxy's access log
	if err != nil {
		return nil, err
	}
	defer output.Close()

	cmd := p.root.command(context.WithoutCancel(ctx), p.binary, p.arguments(config)...)
	if p.IsMqedge() && opts.Cores > 0 {
		cmd.Env = append(cmd.Environ(), fmt.Sprintf("GOMAXPROCS=%d", opts.Cores))
	}
	cmd.Stdout, cmd.Stderr = output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that Stop can end its workers too
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", p.Name, err)
	}
	process := &Process{Addr: addrs[0], Addrs: addrs, cmd: cmd, Output: output.Name(), ended: make(chan struct{}), releasePorts: release}
	go func() {
		_ = cmd.Wait()
		close(process.ended)
	}()
	if p.IsMqedge() { // it opens and closes its addresses once as a check, so a connection proves nothing yet
		process.AdminAddr = admin
		err = process.await(ctx, admin, isLive)
	}
	for i := 0; err == nil && i < len(addrs); i++ {
		err = process.await(ctx, addrs[i], accepts)
	}
	if err != nil {
		process.Stop()
		return nil, fmt.Errorf("start %s: %w; its output: %s", p.Name, err, process.lastOutput())
	}
	return process, nil
}

// PID returns the id of the first process. Workers are its descendants.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Stop ends the proxy and its workers and waits for the proxy. It can be called more than once.
func (p *Process) Stop() {
	p.stop.Do(p.kill)
	p.releasePorts()
}

func (p *Process) kill() {
	group := -p.cmd.Process.Pid
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.ended:
	case <-time.After(stopTimeout):
	}
	_ = syscall.Kill(group, syscall.SIGKILL) // workers that are still running
	<-p.ended
}

func accepts(ctx context.Context, addr string) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return c.Close()
}

func isLive(ctx context.Context, admin string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+admin+"/livez", nil)
	if err != nil {
		return err
	}
	// A transport dials on another goroutine, which would not be in the caller's network namespace.
	c, err := new(net.Dialer).DialContext(ctx, "tcp", admin)
	if err != nil {
		return err
	}
	defer c.Close()
	dialed := func(context.Context, string, string) (net.Conn, error) { return c, nil }
	response, err := (&http.Transport{DisableKeepAlives: true, DialContext: dialed}).RoundTrip(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// await repeats try until it succeeds.
func (p *Process) await(ctx context.Context, addr string, try func(context.Context, string) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		err := try(ctx, addr)
		if err == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-p.ended:
			return errors.New("it ended at once")
		case <-ctx.Done():
			return fmt.Errorf("no connection on %s within %s: %w", addr, startTimeout, err)
		}
	}
}

func (p *Process) lastOutput() string {
	said, err := os.ReadFile(p.Output)
	if err != nil {
		return err.Error()
	}
	return string(said[max(0, len(said)-shownOfLog):])
}

// holdAddrs returns an address for each IP on which nothing listens. No other socket gets their ports until release is called.
func holdAddrs(ips []string) (addrs []string, release func(), err error) {
	var ports []heldport.Port
	release = func() {
		for _, p := range ports {
			p.Release()
		}
	}
	for _, ip := range ips {
		p, err := heldport.Hold(netip.MustParseAddrPort(ip + ":0"))
		if err != nil {
			release()
			return nil, nil, err
		}
		ports, addrs = append(ports, p), append(addrs, p.Addr.String())
	}
	return addrs, release, nil
}
