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
	Sysctls    map[string]string // as "net.core.somaxconn": "4096"
	OpenFiles  OpenFiles
	Release    string       // of the kernel, as "6.1.0-18-amd64"
	Root       bool         // the command runs as root
	Addresses  []netip.Addr // of the interfaces
	Sockets    []Socket     // TCP sockets that listen or use one of the configured ports
	Processes  []Process    // of mqedge, EMQX, and the owners of such sockets
	TimeWait   int          // closed connections that still occupy their port
	Memory     Memory
	Processors Processors
	Files      map[string]File // files in the configuration, by path
	Folders    map[string]Folder
	Binds      map[string]error        // by address; nil: available
	Endpoints  map[string]error        // by key; nil: it answered; missing: not probed
	Resolved   map[string][]netip.Addr // by name
	Engine     *Engine                 // nil: not read
	RSA        rsasign.Status          // The signer that this program uses.
	GoVersion  string                  // The version of Go that has built this program.
	Now        time.Time

	Runner         Runner
	Denials        []Denial
	EngineTimedOut bool // The default Engine, which the configuration does not name, did not answer in time.

	Delivery  map[string]*delivery.Result // the results of the delivery check, by upstream
	Services  map[string]Service          // the answers of the Kubernetes API, by upstream
	Unmatched map[string][]string         // the EMQX nodes without hooks that the running edge cannot match to endpoints, with the reasons, by upstream
}

// OpenFiles is the hard limit. mqedge raises the soft limit itself.
type OpenFiles struct {
	Hard    uint64 // 0: not known
	PID     int    // of the running mqedge that has this limit; 0: that of this command
	Service string // The service that has this limit, if it does not run.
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
	Shares    bool        // it has the network namespace of this command
}

// Memory is the available memory in bytes.
type Memory struct {
	Total     uint64 // of the host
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

// Folder is the folder of a file that will be written.
type Folder struct {
	Err  error  // why files cannot be written there
	Free uint64 // bytes
	Size uint64
}

// number returns the value of a numeric sysctl.
func (h *Host) number(key string) (n int, ok bool) {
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

// has reports whether an address belongs to this host.
func (h *Host) has(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return a.IsUnspecified() || hostaddr.IsOwn(a, h.Addresses)
}
