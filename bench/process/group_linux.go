package process

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/sockettable"
)

// forkNoExec is the flag of a child that has not started its own program yet (PF_FORKNOEXEC in linux/sched.h).
const forkNoExec = 0x40

// Group returns the running processes of a process group, which include those whose parents have ended. It leaves out children that have not
// started their own program yet. Go's os package has a short-lived one before it starts the first process.
func Group(id int) (pids []int, err error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		stat, err := os.ReadFile("/proc/" + e.Name() + "/stat")
		if err != nil {
			continue // ended since the directory was read
		}
		fields := afterName(stat)
		if len(fields) < 7 || fields[0] == "Z" || fields[2] != strconv.Itoa(id) {
			continue
		}
		if flags, err := strconv.ParseUint(fields[6], 10, 64); err == nil && flags&forkNoExec == 0 {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// afterName returns the fields of a stat file after the name, which can have spaces and parentheses: state, parent, group, session, terminal,
// its group, flags and so on (proc_pid_stat(5)).
func afterName(stat []byte) []string {
	return strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
}

// Pause stops a process with SIGSTOP, and returns when none of its threads runs any more.
func Pause(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return err
	}
	for {
		running, err := threadsRun(pid)
		if err != nil || !running {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}

func threadsRun(pid int) (bool, error) {
	stats, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err != nil {
		return false, err
	}
	for _, path := range stats {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has ended
		}
		if fields := afterName(stat); len(fields) > 0 && fields[0] != "T" {
			return true, nil
		}
	}
	return false, nil
}

// Connection is the two ends of an IPv4 connection, as a process sees them.
type Connection struct {
	Local, Remote netip.AddrPort
}

// Sockets returns the inodes of the sockets that a process has open. A socket keeps its inode when it moves to another process.
func Sockets(pid int) (map[string]bool, error) {
	folder := fmt.Sprintf("/proc/%d/fd/", pid)
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	inodes := make(map[string]bool, len(entries))
	for _, e := range entries {
		target, err := os.Readlink(folder + e.Name())
		if err != nil {
			continue // closed since the directory was read
		}
		if inode, ok := strings.CutPrefix(target, "socket:["); ok {
			inodes[strings.TrimSuffix(inode, "]")] = true
		}
	}
	return inodes, nil
}

// Connections returns the IPv4 connections that a process has open, by the inodes of their sockets.
func Connections(pid int) (map[string]Connection, error) {
	sockets, err := Sockets(pid)
	if err != nil {
		return nil, err
	}
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", pid))
	if err != nil {
		return nil, err
	}
	open := make(map[string]Connection)
	for row := range sockettable.Rows(bytes.NewReader(table)) {
		if !sockets[row.Inode] {
			continue
		}
		local, localErr := row.Local.Parse()
		remote, remoteErr := row.Remote.Parse()
		if err := errors.Join(localErr, remoteErr); err != nil {
			return nil, err
		}
		if remote.Port() != 0 { // a listening socket has none
			open[row.Inode] = Connection{local, remote}
		}
	}
	return open, nil
}
