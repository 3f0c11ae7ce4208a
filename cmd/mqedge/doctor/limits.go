package doctor

import (
	"fmt"
	"math/bits"
	"strconv"

	"github.com/mqedge/mqedge/internal/numtext"
)

const (
	filesPerConnection = 2   // The sockets to the client and to the endpoint.
	reservedFiles      = 256 // For certificates, logs, the admin address and health checks.

	lowFileLimit         = 16384 // A lower limit suggests that nobody has tuned it for a server.
	recommendedFileLimit = 1 << 20
)

// openFiles checks the limit on open files.
func openFiles(s subject) []Finding {
	hard := s.host.OpenFiles.Hard
	if hard == 0 {
		return nil
	}
	limitSource := "the hard limit of this shell"
	if pid := s.host.OpenFiles.PID; pid != 0 {
		limitSource = fmt.Sprintf("the limit of the running mqedge, pid %d", pid)
	}
	if service := s.host.OpenFiles.Service; service != "" {
		limitSource = "the limit of the service " + service
	}
	capacity := (hard - min(hard, reservedFiles)) / filesPerConnection
	needed := uint64(lowFileLimit)
	why := fmt.Sprintf("Each connection needs two open files, so the limit allows %s connections.", numtext.Grouped(capacity))
	if s.needs.maxConnections > 0 {
		needed = uint64(s.needs.maxConnections)*filesPerConnection + reservedFiles
		why = fmt.Sprintf("The configuration allows %s connections, and each needs two open files. When none are left, clients wait in the kernel's queue.", numtext.Grouped(s.needs.maxConnections))
	}
	var out []Finding
	want := max(recommendedFileLimit, uint64(1)<<bits.Len64(needed-1))
	switch {
	case hard < needed:
		f := Finding{
			Severity: Warning, What: fmt.Sprintf("only %s open files are allowed (%s), but %s are needed",
				numtext.Grouped(hard), limitSource, numtext.Grouped(needed)),
			Why:      why + " A service gets its limit from its systemd unit or container, not from this shell.",
			Commands: append(s.host.Runner.dropIn("files", fmt.Sprintf("LimitNOFILE=%d", want)), fmt.Sprintf("docker run --ulimit nofile=%d:%[1]d …", want)),
		}
		if limit, ok := s.host.sysctlInt("fs.nr_open"); ok && uint64(limit) < want {
			f.Sysctls = append(f.Sysctls, Setting{"fs.nr_open", strconv.FormatUint(want, 10)})
		}
		out = append(out, f)
	case s.config != nil && s.needs.maxConnections == 0 && hard < recommendedFileLimit:
		out = append(out, Finding{
			Severity: Note, What: fmt.Sprintf("%s open files (%s) are enough for %s connections",
				numtext.Grouped(hard), limitSource, numtext.Grouped(capacity)),
		})
	}
	if limit, ok := s.host.sysctlInt("fs.file-max"); ok && limit > 0 && uint64(limit) < needed {
		out = append(out, Finding{
			Severity: Warning, What: fmt.Sprintf("the whole host can open only %s files (fs.file-max)", numtext.Grouped(limit)), Why: why,
			Sysctls: []Setting{{"fs.file-max", strconv.FormatUint(2*want, 10)}},
		})
	}
	return out
}

const (
	minQueue        = 4096  // Linux's default since 5.4
	largeQueue      = 32768 // For many clients that reconnect within a second.
	manyConnections = 50000 // Above this limit on connections, largeQueue is recommended.
)

// queues checks the kernel's queues for new connections.
func queues(s subject) []Finding {
	want := minQueue
	if s.needs.maxConnections > manyConnections {
		want = largeQueue
	}
	var out []Finding
	if n, ok := s.host.sysctlInt("net.core.somaxconn"); ok && n < want {
		f := Finding{
			Severity: Warning, What: fmt.Sprintf("the accept queue holds only %s connections (net.core.somaxconn)", numtext.Grouped(n)),
			Why:     "When many clients reconnect at once, those that find the queue full retry after a second, which prolongs the reconnect storm. Restart mqedge after the change.",
			Sysctls: []Setting{{"net.core.somaxconn", strconv.Itoa(want)}},
		}
		if n >= minQueue {
			f.Severity = Note
		}
		out = append(out, f)
	}
	if n, ok := s.host.sysctlInt("net.ipv4.tcp_syncookies"); ok && n == 0 {
		f := Finding{
			Severity: Warning, What: "SYN cookies are off (net.ipv4.tcp_syncookies)",
			Why:     "Without them, a SYN flood or a reconnect storm can keep other clients from connecting.",
			Sysctls: []Setting{{"net.ipv4.tcp_syncookies", "1"}},
		}
		if n, ok := s.host.sysctlInt("net.ipv4.tcp_max_syn_backlog"); ok && n < want {
			f.Why += fmt.Sprintf(" Half-open connections are then limited by net.ipv4.tcp_max_syn_backlog, which is %s.", numtext.Grouped(n))
		}
		out = append(out, f)
	}
	return out
}

const conntrackMaxKey = "net.netfilter.nf_conntrack_max"

// conntrack checks the size of the connection tracking table. If the table is empty, no firewall rule uses it.
func conntrack(s subject) []Finding {
	tableSize, ok := s.host.sysctlInt(conntrackMaxKey)
	inUse, ok2 := s.host.sysctlInt("net.netfilter.nf_conntrack_count")
	if !ok || !ok2 || tableSize == 0 || inUse == 0 {
		return nil
	}
	const why = "The firewall of this host tracks two connections for each client. When its table is full, the kernel drops the packets of new connections and logs \"table full\"."
	needed := 2 * s.needs.maxConnections
	switch {
	case inUse > tableSize/5*4:
		needed = max(needed, 2*inUse)
		return []Finding{{
			Severity: Warning, What: fmt.Sprintf("the connection tracking table is nearly full: %s of %s entries are in use",
				numtext.Grouped(inUse), numtext.Grouped(tableSize)),
			Why: why, Sysctls: []Setting{{conntrackMaxKey, strconv.Itoa(roundUp(needed))}},
		}}
	case tableSize < needed:
		return []Finding{{
			Severity: Warning, What: fmt.Sprintf("the connection tracking table holds %s entries, but %s are needed",
				numtext.Grouped(tableSize), numtext.Grouped(needed)),
			Why: why, Sysctls: []Setting{{conntrackMaxKey, strconv.Itoa(roundUp(needed))}},
		}}
	}
	return nil
}

// roundUp returns the next power of two, with a reserve of at least a quarter.
func roundUp(n int) int { return 1 << bits.Len(uint(n+n/4)) }
