package limits

import (
	"fmt"
	"math"
	"os"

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
	text, _ := os.ReadFile("/proc/meminfo")
	var total, free, available uint64
	if _, err := fmt.Sscanf(string(text), "MemTotal: %d kB\nMemFree: %d kB\nMemAvailable: %d kB", &total, &free, &available); err != nil {
		return memory{limit: math.MaxInt64}
	}
	return memory{source: "this host", limit: total << 10, used: (total - min(available, total)) << 10}
}
