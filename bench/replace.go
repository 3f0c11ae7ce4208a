//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/bench/exchange"
	"github.com/mqedge/mqedge/bench/process"
)

const (
	replaceTimeout = 90 * time.Second // until only the new process is left
	replacePoll    = 20 * time.Millisecond
	pssEvery       = 100 * time.Millisecond
)

var errGoesOn = errors.New("the new process has ended, and the old one goes on")

// upgradeOnce starts an upgrade, waits until one process is left, and writes a line of the table.
func (u *upgrades) upgradeOnce(ctx context.Context, n int) error {
	old, err := u.process()
	if err != nil {
		return err
	}
	before, err := process.SumPSS(old)
	if err != nil {
		return err
	}
	var connections map[string]process.Connection
	if u.kill {
		if connections, err = process.Connections(old); err != nil {
			return err
		}
	}
	u.clients.Upgrading(true)
	began := u.clients.Elapsed()
	asked := make(chan error, 1)
	go func() { asked <- u.ask(ctx, old) }()
	during, err := u.replace(ctx, old, connections)
	took := u.clients.Elapsed() - began
	askErr := <-asked
	u.clients.Upgrading(false)
	u.showLog()
	if u.kill && errors.Is(err, errGoesOn) {
		err, askErr = u.connectMore(ctx), nil
	}
	if err := errors.Join(err, askErr); err != nil {
		return err
	}
	left, err := u.process()
	if err != nil {
		return err
	}
	after, err := process.SumPSS(left)
	if err != nil {
		return err
	}
	inUse, loops, err := countLoops(ctx, u.admin)
	if err != nil {
		return err
	}
	fmt.Fprintf(u.out, "| %d | %.1f s | %.2f s | %d | %d of %d | %s | %s | %s |\n",
		n, began.Seconds(), took.Seconds(), u.clients.Open(), inUse, loops,
		mebibytes(before), mebibytes(max(during, before)), mebibytes(after))
	return nil
}

// ask asks mqedge to upgrade. The command ends when the connections have moved.
func (u *upgrades) ask(ctx context.Context, pid int) error {
	if !u.command {
		return syscall.Kill(pid, syscall.SIGUSR2)
	}
	cmd := exec.CommandContext(ctx, u.mqedge, "upgrade", "--admin", u.admin)
	cmd.Stdout, cmd.Stderr = u.progress, u.progress
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("mqedge upgrade: %w", err)
	}
	return nil
}

// process returns the only process of mqedge.
func (u *upgrades) process() (pid int, err error) {
	pids, err := process.Group(u.group)
	if err != nil {
		return 0, err
	}
	if len(pids) != 1 {
		return 0, fmt.Errorf("mqedge has the processes %v, want one", pids)
	}
	return pids[0], nil
}

// replace waits until the old process has ended. It returns the highest memory of both processes together. connections are those of the old
// process, if the new one is to be killed.
func (u *upgrades) replace(ctx context.Context, old int, connections map[string]process.Connection) (pss int64, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, replaceTimeout, fmt.Errorf("not complete within %s", replaceTimeout))
	defer cancel()
	tick := time.NewTicker(replacePoll)
	defer tick.Stop()
	seen, measured := false, time.Time{}
	for {
		pids, err := process.Group(u.group)
		switch {
		case err != nil:
			return pss, err
		case len(pids) == 0:
			return pss, errors.New("mqedge has ended")
		case len(pids) == 1 && pids[0] != old:
			return pss, nil
		case len(pids) == 1 && seen:
			return pss, errGoesOn
		case len(pids) > 1:
			if !seen && u.kill {
				successor := pids[slices.IndexFunc(pids, func(pid int) bool { return pid != old })]
				if pss, err = u.killHalfway(ctx, old, successor, connections); err != nil {
					return pss, err
				}
			}
			seen = true
			if time.Since(measured) > pssEvery {
				if sum, err := process.SumPSS(pids...); err == nil { // otherwise one of them has just ended
					pss = max(pss, sum)
				}
				measured = time.Now()
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return pss, context.Cause(ctx)
		}
	}
}

// killHalfway kills a new process when it has taken over half of the connections, and remembers which. It returns the memory of both
// processes just before.
func (u *upgrades) killHalfway(ctx context.Context, old, successor int, connections map[string]process.Connection) (pss int64, err error) {
	half := u.clients.Open() // of the sockets, as each connection has two
	for {
		files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", successor))
		if err != nil {
			return 0, fmt.Errorf("the new process ended before it had half of the connections: %w", err)
		}
		if len(files) >= half {
			break
		}
		if err := pause(ctx, time.Millisecond); err != nil {
			return 0, err
		}
	}
	if pss, err = process.SumPSS(old, successor); err != nil {
		return 0, err
	}
	if err := process.Pause(successor); err != nil { // so that it does not take over more while they are counted
		return 0, err
	}
	sockets, err := process.Sockets(successor)
	for inode := range sockets {
		u.held[connections[inode]] = true
	}
	return pss, errors.Join(err, syscall.Kill(successor, syscall.SIGKILL))
}

// connectMore checks that mqedge accepts connections of each kind.
func (u *upgrades) connectMore(ctx context.Context) error {
	more := u.options
	more.Conns = exchange.Kinds
	clients, err := exchange.Connect(ctx, more)
	if err != nil {
		return fmt.Errorf("a new connection after a failed upgrade: %w", err)
	}
	clients.Close()
	return nil
}

func mebibytes(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }
