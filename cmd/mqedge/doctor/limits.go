package doctor

import (
	"fmt"
	"math/bits"
	"strconv"

	"github.com/mqedge/mqedge/internal/numtext"
)

const (
	filesEach  = 2   // for the client and the endpoint of a connection
	filesSpare = 256 // certificates, logs, the admin address, checks

	fewFiles  = 16384   // a lower limit was not configured for a server
	goodFiles = 1 << 20 // the minimum that is recommended
)

// openFiles checks the limit on open files.
func openFiles(s subject) []Finding {
	hard := s.host.OpenFiles.Hard
	if hard == 0 {
		return nil
	}
	whose := "the hard limit of this shell"
	if pid := s.host.OpenFiles.PID; pid != 0 {
		whose = fmt.Sprintf("the limit of the running mqedge, pid %d", pid)
	}
	if service := s.host.OpenFiles.Service; service != "" {
		whose = "the limit of the service " + service
	}
	room := (hard - min(hard, filesSpare)) / filesEach
	needed := uint64(fewFiles)
	why := fmt.Sprintf("Each connection needs two open files, so the limit allows %s connections.", numtext.Grouped(room))
	if s.needs.maxConnections > 0 {
		needed = uint64(s.needs.maxConnections)*filesEach + filesSpare
		why = fmt.Sprintf("The configuration allows %s connections, and each needs two open files. When none are left, clients wait in the kernel's queue.", numtext.Grouped(s.needs.maxConnections))
	}
	var out []Finding
	want := max(goodFiles, uint64(1)<<bits.Len64(needed-1))
	switch {
	case hard < needed:
		f := Finding{
			Severity: Warning, What: fmt.Sprintf("only %s open files are allowed (%s), but %s are needed", numtext.Grouped(hard), whose, numtext.Grouped(needed)),
			Why:      why + " A service gets its limit from its systemd unit or container, not from this shell.",
			Commands: append(s.host.Runner.dropIn("files", fmt.Sprintf("LimitNOFILE=%d", want)), fmt.Sprintf("docker run --ulimit nofile=%d:%[1]d …", want)),
		}
		if most, ok := s.host.number("fs.nr_open"); ok && uint64(most) < want {
			f.Sysctls = append(f.Sysctls, Setting{"fs.nr_open", strconv.FormatUint(want, 10)})
		}
		out = append(out, f)
	case s.config != nil && s.needs.maxConnections == 0 && hard < goodFiles:
		out = append(out, Finding{
			Severity: Note, What: fmt.Sprintf("%s open files (%s) are enough for %s connections", numtext.Grouped(hard), whose, numtext.Grouped(room)),
		})
	}
	if most, ok := s.host.number("fs.file-max"); ok && most > 0 && uint64(most) < needed {
		out = append(out, Finding{
			Severity: Warning, What: fmt.Sprintf("the whole host can open only %s files (fs.file-max)", numtext.Grouped(most)), Why: why,
			Sysctls: []Setting{{"fs.file-max", strconv.FormatUint(2*want, 10)}},
		})
	}
	return out
}

const (
	minQueue   = 4096  // Linux's default since 5.4
	largeQueue = 32768 // for many clients that reconnect within a second
	largeSetup = 50000 // connections
)

// queues checks the kernel's queues for new connections.
func queues(s subject) []Finding {
	want := minQueue
	if s.needs.maxConnections > largeSetup {
		want = largeQueue
	}
	var out []Finding
	if n, ok := s.host.number("net.core.somaxconn"); ok && n < want {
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
	if n, ok := s.host.number("net.ipv4.tcp_syncookies"); ok && n == 0 {
		f := Finding{
			Severity: Warning, What: "SYN cookies are off (net.ipv4.tcp_syncookies)",
			Why:     "Without them, a SYN flood or a reconnect storm can keep other clients from connecting.",
			Sysctls: []Setting{{"net.ipv4.tcp_syncookies", "1"}},
		}
		if n, ok := s.host.number("net.ipv4.tcp_max_syn_backlog"); ok && n < want {
			f.Why += fmt.Sprintf(" Half-open connections are then limited by net.ipv4.tcp_max_syn_backlog, which is %s.", numtext.Grouped(n))
		}
		out = append(out, f)
	}
	return out
}

const trackingKey = "net.netfilter.nf_conntrack_max"

// tracking checks the table of a firewall that tracks connections. If the table is empty, no rule uses it.
func tracking(s subject) []Finding {
	most, ok := s.host.number(trackingKey)
	now, ok2 := s.host.number("net.netfilter.nf_conntrack_count")
	if !ok || !ok2 || most == 0 || now == 0 {
		return nil
	}
	const why = "The firewall of this host tracks two connections for each client. When its table is full, the kernel drops the packets of new connections and logs \"table full\"."
	needed := 2 * s.needs.maxConnections
	switch {
	case now > most/5*4:
		needed = max(needed, 2*now)
		return []Finding{{
			Severity: Warning, What: fmt.Sprintf("the connection tracking table is nearly full: %s of %s entries are in use", numtext.Grouped(now), numtext.Grouped(most)),
			Why: why, Sysctls: []Setting{{trackingKey, strconv.Itoa(roundUp(needed))}},
		}}
	case most < needed:
		return []Finding{{
			Severity: Warning, What: fmt.Sprintf("the connection tracking table holds %s entries, but %s are needed", numtext.Grouped(most), numtext.Grouped(needed)),
			Why: why, Sysctls: []Setting{{trackingKey, strconv.Itoa(roundUp(needed))}},
		}}
	}
	return nil
}

// roundUp returns the next power of two, with a reserve of at least a quarter.
func roundUp(n int) int { return 1 << bits.Len(uint(n+n/4)) }
