package limits

import (
	"math"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/proxy/budget"
)

// slowShare is the share of the connections for which there are memory and open files that may wait for slow clients.
const slowShare = 50 // percent

// SlowClients returns how many clients may be slow before they are served. The rest of the memory and of the open files is for others.
func SlowClients() int {
	f := files{limit: fileLimit()}
	n := (f.limit - f.reserve()) / 2
	for _, m := range append(newMemoryLimits(false).read(), hostMemory()) {
		n = min(n, int(percentOf(m.limit, maxShare)/budget.ConnectionMemory))
	}
	return max(n*slowShare/100, 1)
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
