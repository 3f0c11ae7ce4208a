package limits

import (
	"fmt"
	"math"
	"os"
	"runtime/debug"

	"github.com/mqedge/mqedge/edge/cgroup"
)

// socketMemory is the kernel's memory for an idle socket. One that is handed over stays charged to the old control group, but the new group
// must have that memory when the client reconnects.
const socketMemory = 3 << 10

// Capacity is what a process may use. Processes of different versions send it to each other.
type Capacity struct {
	Memory   uint64 // The lowest limit of its control groups, in bytes.
	GoMemory uint64 // GOMEMLIMIT, in bytes.
	Files    int
}

// ReadCapacity returns the capacity of this process. Memory without a limit is [math.MaxInt64].
func ReadCapacity() Capacity {
	c := Capacity{Memory: math.MaxInt64, GoMemory: math.MaxInt64, Files: fileLimit()}
	if os.Getenv("GOMEMLIMIT") != "" { // Otherwise this package has derived the limit from those of the control groups.
		c.GoMemory = uint64(debug.SetMemoryLimit(-1))
	}
	for _, group := range cgroup.Groups("/") {
		if limit, _, ok := group.Read(); ok {
			c.Memory = min(c.Memory, limit)
		}
	}
	return c
}

// FitsContainer returns an error if a new mqedge process in another container, with the limits next, could not take over this process's
// connections. Its needs are estimated from this process's usage. The host must also have memory for both processes. On success, memory
// is measured more often for a while, because the handover is about to begin.
func (l *Limits) FitsContainer(next Capacity) error {
	extraMemory, goUsed := l.measureSuccessor()
	descriptors := l.files.read()
	const garbageAllowance = minOverlap
	headroom := l.parseMemory.Load() + garbageAllowance // parseMemory is for parsing the configuration.
	needed := Capacity{
		Memory:   minLimitFor(residentMemory() + uint64(descriptors.open)*socketMemory + headroom),
		GoMemory: minLimitFor(goUsed + headroom),
		Files:    int(minLimitFor(uint64(descriptors.open + descriptors.reserve()))), // The reserve is for health checks, logs and the like.
	}
	// Never demand higher limits than this process has, or a full edge could not be replaced.
	if err := next.covers(needed.atMost(ReadCapacity())); err != nil {
		return err
	}
	if err := extraMemory.fitsHost(); err != nil {
		return err
	}
	l.expectHandover()
	return nil
}

// minLimitFor returns the smallest limit at which this usage is low enough to end a shortage, so that new clients are accepted.
func minLimitFor(used uint64) uint64 { return used * 100 / resumePercent }

func (c Capacity) atMost(bound Capacity) Capacity {
	return Capacity{Memory: min(c.Memory, bound.Memory), GoMemory: min(c.GoMemory, bound.GoMemory), Files: min(c.Files, bound.Files)}
}

// covers returns an error that names a limit which is lower than needed.
func (c Capacity) covers(needed Capacity) error {
	const tooLow = "the new container has too %s for the open connections: raise %s from %v to at least %v"
	switch {
	case c.Memory < needed.Memory:
		return fmt.Errorf(tooLow, "little memory", "--memory", mebibytes(c.Memory), mebibytes(needed.Memory))
	case c.GoMemory < needed.GoMemory:
		return fmt.Errorf(tooLow, "little memory", "GOMEMLIMIT", mebibytes(c.GoMemory), mebibytes(needed.GoMemory))
	case c.Files < needed.Files:
		return fmt.Errorf(tooLow, "few open files", "--ulimit nofile", c.Files, needed.Files)
	}
	return nil
}
