package limits

import (
	"fmt"
	"math"
	"runtime/debug"
	"runtime/metrics"

	"github.com/mqedge/mqedge/edge/cgroup"
)

// memory is a limit on memory and what counts against it, in bytes.
type memory struct {
	source  string // "GOMEMLIMIT", or the file that has the limit.
	limit   uint64
	used    uint64
	garbage uint64 // The estimated part of used that Go could free.
	sockets uint64 // The part of used in the kernel's socket buffers.
}

// needed is what would be left of used if Go freed what it can.
func (m memory) needed() uint64 { return m.used - min(m.garbage, m.used) }

// free is how much more may be used. It is negative if too much is in use.
func (m memory) free() int64 { return int64(percentOf(m.limit, maxUsePercent)) - int64(m.needed()) }

func (m memory) String() string {
	return fmt.Sprintf("%s of %s (%s)", mebibytes(m.needed()), mebibytes(m.limit), m.source)
}

func mebibytes(n uint64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

func percentOf(n, percent uint64) uint64 { return n/100*percent + n%100*percent/100 }

// memoryLimits reads all limits on the memory of this process.
type memoryLimits struct {
	goLimit     uint64 // GOMEMLIMIT, or 0 for none.
	groups      []cgroup.Memory
	setsGoLimit bool   // Whether read derives the Go memory limit from the control groups.
	lastGoLimit uint64 // The Go memory limit that read last set.
}

func newMemoryLimits(setsGoLimit bool) *memoryLimits {
	l := &memoryLimits{groups: cgroup.Groups("/"), setsGoLimit: setsGoLimit}
	if limit := debug.SetMemoryLimit(-1); limit > 0 && limit != math.MaxInt64 {
		l.goLimit, l.setsGoLimit = uint64(limit), false
	}
	return l
}

// read returns the limits as they are now. A control group's limit can be added, changed or removed at run time.
func (l *memoryLimits) read() []memory {
	goUsed, garbage := goMemory()
	var out []memory
	if l.goLimit > 0 {
		out = append(out, memory{source: "GOMEMLIMIT", limit: l.goLimit, used: goUsed, garbage: garbage})
	}
	goLimit := uint64(math.MaxInt64)
	for _, group := range l.groups {
		limit, used, ok := group.Read()
		if !ok || limit == 0 {
			continue
		}
		if !l.setsGoLimit {
			// Go does not know this limit, so it may not collect before the kernel kills the process. Count at most 5% as reclaimable.
			garbage = min(garbage, limit/20)
		}
		out = append(out, memory{source: group.Limit, limit: limit, used: used, garbage: garbage, sockets: group.Sockets()})
		goLimit = min(goLimit, goLimitFor(limit, used, goUsed, garbage))
	}
	if l.setsGoLimit && goLimit != l.lastGoLimit {
		l.lastGoLimit = goLimit
		debug.SetMemoryLimit(int64(goLimit))
	}
	return out
}

// goLimitFor returns the Go memory limit for a control group: maxUsePercent of the group's limit, minus the memory that Go does not count,
// such as sockets and the program's code. It always leaves room for some garbage, or Go would collect all the time.
func goLimitFor(limit, used, goUsed, garbage uint64) uint64 {
	total, nonGo := percentOf(limit, maxUsePercent), used-min(goUsed, used)
	live := goUsed - min(garbage, goUsed)
	return max(total-min(nonGo, total), live+limit/16)
}

// close removes the Go memory limit that read has set.
func (l *memoryLimits) close() {
	if l.lastGoLimit != 0 {
		debug.SetMemoryLimit(math.MaxInt64)
	}
}

// goMemory returns what counts against the Go memory limit (runtime/debug,
// SetMemoryLimit), and how much of that is free or may be garbage: allocated
// since the last collection.
func goMemory() (used, garbage uint64) {
	sample := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(sample)
	value := func(i int) uint64 { return sample[i].Value.Uint64() }
	used = value(0) - min(value(1), value(0))
	objects, live := value(3), value(4)
	return used, value(2) + objects - min(live, objects)
}
