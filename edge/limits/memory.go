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
	source  string // GOMEMLIMIT, or the file that has the limit
	limit   uint64
	used    uint64
	garbage uint64 // of used, what Go could free, as far as is known without a collection
	sockets uint64 // of used, the kernel's socket buffers
}

// needed is what would be left of used if Go freed what it can.
func (m memory) needed() uint64 { return m.used - min(m.garbage, m.used) }

// free is how much more the budget may share out. It is negative if too much is in use.
func (m memory) free() int64 { return int64(percentOf(m.limit, maxShare)) - int64(m.needed()) }

func (m memory) String() string {
	return fmt.Sprintf("%s of %s (%s)", mebibytes(m.needed()), mebibytes(m.limit), m.source)
}

func mebibytes(n uint64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

func percentOf(n, percent uint64) uint64 { return n/100*percent + n%100*percent/100 }

// memoryLimits reads all limits on the memory of this process.
type memoryLimits struct {
	goLimit uint64 // GOMEMLIMIT; 0 for none
	groups  []cgroup.Memory
	setGo   bool   // whether read sets the Go memory limit
	set     uint64 // what it was set to last
}

func newMemoryLimits(setGo bool) *memoryLimits {
	l := &memoryLimits{groups: cgroup.Groups("/"), setGo: setGo}
	if limit := debug.SetMemoryLimit(-1); limit > 0 && limit != math.MaxInt64 {
		l.goLimit, l.setGo = uint64(limit), false
	}
	return l
}

// read returns the limits as they are now. That of a control group may come, go
// and change.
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
		if !l.setGo {
			garbage = min(garbage, limit/20) // the kernel does not wait for a collection
		}
		out = append(out, memory{source: group.Limit, limit: limit, used: used, garbage: garbage, sockets: group.Sockets()})
		goLimit = min(goLimit, goLimitFor(limit, used, goUsed, garbage))
	}
	if l.setGo && goLimit != l.set {
		l.set = goLimit
		debug.SetMemoryLimit(int64(goLimit))
	}
	return out
}

// goLimitFor is the Go memory limit that keeps a control group at maxShare of its
// limit: garbage is collected before it takes the memory that Go does not count,
// that of sockets and of the program's text. There is always room for some
// garbage, or Go would collect all the time.
func goLimitFor(limit, used, goUsed, garbage uint64) uint64 {
	total, others := percentOf(limit, maxShare), used-min(goUsed, used)
	live := goUsed - min(garbage, goUsed)
	return max(total-min(others, total), live+limit/16)
}

// close removes the Go memory limit that read has set.
func (l *memoryLimits) close() {
	if l.set != 0 {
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
