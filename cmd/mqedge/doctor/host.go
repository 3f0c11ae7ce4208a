package doctor

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/rsasign"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/internal/emqxenv"
	"github.com/mqedge/mqedge/internal/hostaddr"
)

// Host contains facts about a host. Facts that could not be read have their zero value, and the checks that need them find nothing.
type Host struct {
	Sysctls    map[string]string // Such as "net.core.somaxconn": "4096".
	OpenFiles  OpenFiles
	Release    string       // The kernel's release, such as "6.1.0-18-amd64".
	Root       bool         // Doctor runs as root.
	Addresses  []netip.Addr // The addresses of the network interfaces.
	Sockets    []Socket     // TCP sockets that listen or use one of the configured ports.
	Processes  []Process    // mqedge, EMQX, and the owners of Sockets.
	TimeWait   int          // The number of connections in TIME_WAIT.
	Memory     Memory
	Processors Processors
	Files      map[string]File         // The files in the configuration, by path.
	Folders    map[string]Folder       // By the path of the access log or an ACME file, or by the state file's directory.
	Binds      map[string]error        // The results of test binds, by address.
	Endpoints  map[string]error        // The results of probes, by configuration key. Nil means success.
	Resolved   map[string][]netip.Addr // The addresses of endpoints, by host name.
	Engine     *Engine                 // It is nil if Docker was not queried, or if the query of the default Engine has failed.
	RSA        rsasign.Status          // The signer that this program uses.
	Now        time.Time

	Runner         Runner   // The service or process that runs this configuration.
	Denials        []Denial // The files that Runner cannot open.
	EngineTimedOut bool     // The default Engine, which the configuration does not name, did not answer in time.

	Delivery map[string]*delivery.Result // The results of the delivery check, by upstream.
	Services map[string]Service          // The responses of the Kubernetes API, by upstream.
	// Unmatched has the EMQX nodes without hooks that the running edge cannot match to endpoints, with the reasons, by upstream.
	Unmatched map[string][]string
}

// OpenFiles is the hard limit on open files. mqedge raises the soft limit itself. Without PID and Service, it is doctor's own limit.
type OpenFiles struct {
	Hard    uint64 // 0: not known
	PID     int    // The running mqedge that has this limit, or 0.
	Service string // The stopped systemd service whose unit sets this limit, or "".
}

// Socket is a TCP socket.
type Socket struct {
	Local  netip.AddrPort
	Listen bool
	Inode  uint64
	PID    int // 0: not known
	// Container is the name, or else the id, of the container that has the socket, or for which Docker has it; "" if there is none.
	Container string
}

// Process is a running program.
type Process struct {
	PID       int
	Name      string // as in /proc/PID/comm, at most 15 characters
	Args      []string
	Env       emqxenv.Env // only for EMQX, and only its own variables; nil: not readable
	MaxFiles  uint64      // the soft limit of open files, only for EMQX; 0: not known
	Network   string      // identifies its network namespace; "": not known
	Container string      // the id of its container; "": none
	Shares    bool        // It shares doctor's network namespace.
}

// Memory is the available memory in bytes.
type Memory struct {
	Total     uint64 // All memory of the host.
	Limit     uint64 // the lowest limit of its control groups; 0: none
	LimitFile string
}

// Processors is the available CPU time.
type Processors struct {
	Quota float64 // number of CPUs; 0: no quota
	File  string
}

// File contains the properties of a file.
type File struct {
	Mode        uint32         // permission bits
	Expiries    []certs.Expiry // The expiries of its certificates and CRLs.
	ClientUsage error          // Why endpoints would refuse it as the client certificate of an upstream.
}

// Folder is the directory of a file that will be written.
type Folder struct {
	Err  error  // Why files cannot be written there.
	Free uint64 // The free bytes of its file system.
	Size uint64 // The total bytes of its file system, or 0 if unknown.
}

func (h *Host) sysctlInt(key string) (n int, ok bool) {
	n, err := strconv.Atoi(strings.TrimSpace(h.Sysctls[key]))
	return n, err == nil
}

func (h *Host) process(pid int) (Process, bool) {
	i := slices.IndexFunc(h.Processes, func(p Process) bool { return p.PID == pid })
	if pid == 0 || i < 0 {
		return Process{}, false
	}
	return h.Processes[i], true
}

// hasAddress reports whether an address belongs to this host, or is a wildcard.
func (h *Host) hasAddress(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return a.IsUnspecified() || hostaddr.IsOwn(a, h.Addresses)
}
