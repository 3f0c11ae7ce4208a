package process

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"

	"golang.org/x/sys/unix"
)

// Core selects the processors of a new process.
type Core int

const (
	AnyCore   Core = iota
	FirstCore      // The first of the cores that this process may use.
	OtherCores
)

// Start calls start, whose child processes inherit the choice of processors. They see it from their beginning, when they size themselves.
func (c Core) Start(start func() error) error {
	if c == AnyCore {
		return start()
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return err
	}
	if allowed.Count() < 2 {
		return errors.New("this scenario needs two cores")
	}
	first := 0
	for !allowed.IsSet(first) {
		first++
	}
	chosen := allowed
	if chosen.Clear(first); c == FirstCore {
		chosen.Zero()
		chosen.Set(first)
	}
	if err := unix.SchedSetaffinity(0, &chosen); err != nil {
		return err
	}
	return errors.Join(start(), unix.SchedSetaffinity(0, &allowed))
}

// Yield makes all threads of a process run only while nothing else wants their core. A high nice value would still let them finish a slice.
func Yield(pid int) error {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		err = errors.Join(err, unix.SchedSetAttr(id, &unix.SchedAttr{Policy: unix.SCHED_IDLE}, 0))
	}
	return err
}

// AvoidPauses keeps this process from stopping for milliseconds if it has one core: it collects garbage only at a high limit, and makes the
// kernel's table of files large enough at once.
func AvoidPauses() {
	if runtime.NumCPU() > 1 {
		return
	}
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(1 << 30)
	if fd, err := unix.FcntlInt(0, unix.F_DUPFD_CLOEXEC, 10_000); err == nil { // Otherwise the limit of files will end the scenario.
		unix.Close(fd)
	}
}

// GrowHeap takes the page faults of a storm's memory in advance. Their cost varies on a virtual machine, and they can make the clients slower
// than the proxy, which then sees no storm. Call it after AvoidPauses, which keeps the memory from being released.
func GrowHeap() {
	heap := make([]byte, 256<<20)
	for i := 0; i < len(heap); i += os.Getpagesize() {
		heap[i] = 1
	}
	runtime.GC()
}
