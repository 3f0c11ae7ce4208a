package doctor

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/internal/emqxenv"
)

const (
	mqedgeName = "mqedge"
	beamName   = "beam.smp" // the virtual machine of EMQX and other Erlang programs
)

// containerID is part of the name of a container's control group with Docker, Podman and Kubernetes.
var containerID = regexp.MustCompile(`[0-9a-f]{64}`)

// readProcesses finds mqedge, EMQX, and the owners of the sockets.
func (h *Host) readProcesses(root string) {
	proc := filepath.Join(root, "proc")
	fs, err := procfs.NewFS(proc)
	if err != nil {
		return
	}
	all, err := fs.AllProcs()
	if err != nil {
		return
	}
	self, _ := os.Readlink(filepath.Join(proc, "self")) // If this fails, doctor also lists itself, which is harmless.
	ownNetwork, _ := os.Readlink(filepath.Join(proc, "self/ns/net"))
	unowned := make(map[uint64]int, len(h.Sockets)) // Indexes into h.Sockets, by inode.
	for i, s := range h.Sockets {
		if s.Inode != 0 {
			unowned[s.Inode] = i
		}
	}
	slices.SortFunc(all, func(a, b procfs.Proc) int { return a.PID - b.PID }) // so that every run gives the same report
	for _, each := range all {
		pid := each.PID
		if strconv.Itoa(pid) == self {
			continue
		}
		dir := filepath.Join(proc, strconv.Itoa(pid))
		p := readProcess(dir, each)
		p.Shares = p.Network != "" && p.Network == ownNetwork
		owns := h.assignSockets(dir, pid, unowned)
		if owns || p.Name == mqedgeName || p.isEMQX() {
			p.Container = containerID.FindString(readText(dir, "cgroup"))
			h.Processes = append(h.Processes, p)
		}
		inOtherNetwork := p.Network != "" && !p.Shares
		if p.Serves() && !inOtherNetwork {
			if _, hard := parseOpenFiles(readText(dir, "limits")); hard != 0 {
				h.OpenFiles = OpenFiles{Hard: hard, PID: pid}
			}
		}
	}
}

// Serves reports whether the process is mqedge run.
func (p Process) Serves() bool { return p.Name == mqedgeName && len(p.Args) > 1 && p.Args[1] == "run" }

// Command returns the command line, without the directory of the program.
func (p Process) Command() string {
	return printable(strings.Join(append([]string{p.Name}, p.Args[min(1, len(p.Args)):]...), " "))
}

func readProcess(dir string, from procfs.Proc) Process {
	p := Process{PID: from.PID}
	p.Name, _ = from.Comm() // the process may have ended
	p.Args, _ = from.CmdLine()
	p.Network, _ = os.Readlink(filepath.Join(dir, "ns/net")) // only root may read it for other users
	if !p.isErlang() {
		return p
	}
	p.MaxFiles, _ = parseOpenFiles(readText(dir, "limits")) // Every user may read this file, unlike the environment.
	environ, err := from.Environ()
	if err != nil {
		return p
	}
	p.Env = emqxenv.Parse(environ)
	maps.DeleteFunc(p.Env, func(name, _ string) bool { return !emqxenv.IsNetworkSetting(name) }) // keep no secrets
	return p
}

// isEMQX distinguishes an EMQX node from other Erlang programs, such as RabbitMQ or EMQX's own command-line tools.
func (p Process) isEMQX() bool {
	mentionsEMQX := len(p.Env) > 0 || slices.ContainsFunc(p.Args, func(a string) bool { return strings.Contains(a, "emqx") })
	return p.isErlang() && mentionsEMQX && !p.isErlangTool()
}

// isErlangTool recognises scripts and remote shells, such as `emqx ctl` and `emqx remote_console`.
func (p Process) isErlangTool() bool {
	return slices.ContainsFunc(p.Args, func(a string) bool { return a == "escript" || a == "-remsh" || a == "--remsh" })
}

// isErlang also checks the arguments, since EMQX may rename its process to the name of the node.
func (p Process) isErlang() bool { return p.Name == beamName || slices.Contains(p.Args, "-progname") }

// assignSockets records a process as the owner of the sockets that it has open, and removes them from unowned. It reports whether it found
// any.
func (h *Host) assignSockets(dir string, pid int, unowned map[uint64]int) bool {
	if len(unowned) == 0 {
		return false
	}
	fdDir, err := os.Open(filepath.Join(dir, "fd"))
	if err != nil {
		return false // The process belongs to another user, or has ended.
	}
	defer fdDir.Close()
	owns := false
	for {
		names, err := fdDir.Readdirnames(1000) // A process may have a million open files.
		for _, name := range names {
			target, err := os.Readlink(filepath.Join(dir, "fd", name))
			if err != nil {
				continue
			}
			inode, ok := parseSocketLink(target)
			if !ok {
				continue
			}
			if i, wanted := unowned[inode]; wanted {
				h.Sockets[i].PID = pid
				delete(unowned, inode)
				owns = true
			}
		}
		if err != nil || len(unowned) == 0 {
			return owns
		}
	}
}

// parseSocketLink parses socket:[12345].
func parseSocketLink(text string) (inode uint64, ok bool) {
	text, isSocket := strings.CutPrefix(text, "socket:[")
	text, closed := strings.CutSuffix(text, "]")
	if !isSocket || !closed {
		return 0, false
	}
	inode, err := strconv.ParseUint(text, 10, 64)
	return inode, err == nil
}
