package doctor

import (
	"cmp"
	"context"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/certs/rsasign"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/cgroup"
	"github.com/mqedge/mqedge/internal/hostaddr"
	"github.com/mqedge/mqedge/internal/resolve"
)

// Options select what to read.
type Options struct {
	Config  *configs.Config // nil: the host in general
	Root    string          // the parent of /proc and /sys; "" is /
	Offline bool            // resolve no names and open no connections
}

// sysctls are the kernel settings that the checks use.
var sysctls = [...]string{
	"fs.file-max", "fs.nr_open",
	"net.core.somaxconn",
	"net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports", "net.ipv4.ip_unprivileged_port_start",
	"net.ipv4.tcp_max_syn_backlog", "net.ipv4.tcp_syncookies", "net.ipv4.tcp_tw_reuse",
	"net.ipv6.conf.all.disable_ipv6",
	"net.netfilter.nf_conntrack_count", conntrackMaxKey,
}

// resolveTimeout limits all lookups of endpoints' names together.
const resolveTimeout = 5 * time.Second

// Read collects the facts about this host, some of them from the Docker Engine. Options.Root does not affect the configuration's files,
// the host's addresses or the test binds.
func Read(ctx context.Context, o Options) *Host {
	root := cmp.Or(o.Root, "/")
	h := &Host{Sysctls: make(map[string]string), RSA: rsasign.InUse(), Now: time.Now()}
	for _, key := range sysctls {
		if text, err := os.ReadFile(filepath.Join(root, "proc/sys", strings.ReplaceAll(key, ".", "/"))); err == nil {
			h.Sysctls[key] = strings.TrimSpace(string(text))
		}
	}
	h.Release = strings.TrimSpace(readText(root, "proc/sys/kernel/osrelease"))
	_, h.OpenFiles.Hard = parseOpenFiles(readText(root, "proc/self/limits"))
	h.Root = isEffectiveRoot(readText(root, "proc/self/status"))
	if proc, err := procfs.NewFS(filepath.Join(root, "proc")); err == nil {
		h.Memory.Total = readMemTotal(proc)
		h.TimeWait = readTimeWait(proc)
	}
	for _, g := range cgroup.Groups(root) {
		if limit, _, ok := g.Read(); ok && (h.Memory.Limit == 0 || limit < h.Memory.Limit) {
			h.Memory.Limit, h.Memory.LimitFile = limit, g.Limit
		}
	}
	if n, file, ok := cgroup.Processors(root); ok {
		h.Processors = Processors{Quota: n, File: file}
	}
	h.Addresses = hostaddr.All()

	n := newNeeds(o.Config)
	if !o.Offline { // This comes first, because the results decide which sockets are relevant.
		h.resolve(ctx, n)
		h.inspectEngine(ctx, o.Config, n)
	}
	h.readSockets(root, n)
	h.readProcesses(root)
	h.setSocketContainers()
	h.tryBinds(n)
	h.tryContainerIPv4Binds()
	h.readFiles(o.Config)
	return h
}

func readText(root, name string) string {
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		return "" // the checks that need it find nothing
	}
	return string(text)
}

// parseOpenFiles returns the limits in /proc/PID/limits: "Max open files  1024  4096  files". They are 0 if they are missing. Package
// procfs reads only the soft limit.
func parseOpenFiles(text string) (soft, hard uint64) {
	for line := range strings.Lines(text) {
		rest, found := strings.CutPrefix(line, "Max open files")
		if fields := strings.Fields(rest); found && len(fields) >= 2 {
			return parseLimit(fields[0]), parseLimit(fields[1])
		}
	}
	return 0, 0
}

// parseLimit returns the greatest number for "unlimited", and 0 for an invalid limit.
func parseLimit(text string) uint64 {
	if text == "unlimited" {
		return math.MaxUint64
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// isEffectiveRoot reports whether the effective user in /proc/self/status is root.
func isEffectiveRoot(text string) bool {
	for line := range strings.Lines(text) {
		rest, found := strings.CutPrefix(line, "Uid:") // real, effective, saved, file system
		if fields := strings.Fields(rest); found && len(fields) > 1 {
			return fields[1] == "0"
		}
	}
	return false
}

// readMemTotal returns the memory of the host in bytes, or 0 if it is not known.
func readMemTotal(proc procfs.FS) uint64 {
	info, err := proc.Meminfo()
	if err != nil || info.MemTotalBytes == nil {
		return 0
	}
	return *info.MemTotalBytes
}

// readSockets keeps the sockets that listen, those that use an address of the configuration, and one for each port of an endpoint or
// container on this host. A host may have a million others.
func (h *Host) readSockets(root string, n needs) {
	wanted := make(map[uint16]bool)
	for _, e := range n.localEndpoints(h) {
		wanted[uint16(e.port)] = true
	}
	for _, c := range h.hostPortContainers() {
		for _, p := range c.Ports {
			wanted[p.At.Port()] = true
		}
	}
	for _, name := range []string{"proc/net/tcp", "proc/net/tcp6"} {
		f, err := os.Open(filepath.Join(root, name))
		if err != nil {
			continue
		}
		parseSockets(f, func(s Socket) {
			if s.Listen || slices.ContainsFunc(n.binds, func(b bind) bool { return b.conflictsWith(s) }) {
				h.Sockets = append(h.Sockets, s)
			} else if wanted[s.Local.Port()] {
				h.Sockets = append(h.Sockets, s)
				delete(wanted, s.Local.Port())
			}
		})
		f.Close()
	}
}

func (h *Host) resolve(ctx context.Context, n needs) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	var hosts []string
	h.Resolved = make(map[string][]netip.Addr)
	for _, u := range n.upstreams {
		for _, e := range u.endpoints {
			if _, known := h.Resolved[e.host]; known || e.addresses(h) != nil {
				continue
			}
			h.Resolved[e.host] = nil
			hosts = append(hosts, e.host)
		}
	}
	found := make([][]netip.Addr, len(hosts))
	var lookups sync.WaitGroup
	for i, host := range hosts {
		lookups.Go(func() { found[i], _ = resolve.Addresses(ctx, host) }) // The probe reports the reason of a failure.
	}
	lookups.Wait()
	for i, host := range hosts {
		h.Resolved[host] = found[i]
	}
}
