package limits

import (
	"math"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/proxy/budget"
)

// SlowClients returns how many clients may be awaited before slow ones are closed, whatever the budget says. The budget does not know the
// host's memory, and a flood of silent clients must not take more than half of that.
func SlowClients() int {
	return max(int(hostMemory().limit/2/budget.ConnectionMemory), 1)
}

// hostMemory returns the memory of this host, without a limit where it is not known.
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
