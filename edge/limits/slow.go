package limits

import (
	"math"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/proxy/budget"
)

// SlowClients returns how many new connections may be waiting for bytes from their clients before slow ones are closed. A flood of silent
// clients must not take more than half of the host's memory, which package budget does not know.
func SlowClients() int {
	return max(int(hostMemory().limit/2/budget.ConnectionMemory), 1)
}

// hostMemory returns the memory of this host. If that is unknown, the result is unlimited.
func hostMemory() memory {
	unknown := memory{limit: math.MaxInt64}
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return unknown
	}
	info, err := proc.Meminfo()
	if err != nil || info.MemTotalBytes == nil || info.MemAvailableBytes == nil {
		return unknown
	}
	total, available := *info.MemTotalBytes, *info.MemAvailableBytes
	return memory{source: "this host", limit: total, used: total - min(available, total)}
}
