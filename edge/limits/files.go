package limits

import (
	"math"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

const remedyFiles = "raise the limit of open files (LimitNOFILE, ulimit -n): each connection needs two"

// files are the file descriptors of this process, of which each connection needs
// two.
type files struct{ limit, open int }

// reserve is how many descriptors connections leave free. The admin address needs
// them, or the edge would be taken for dead; so do health checks, gossip,
// certificate files and logs.
func (f files) reserve() int { return min(max(f.limit/16, 24), 256) }

// free is how many more descriptors may be used. It is negative if too many are open.
func (f files) free() int { return f.limit - f.reserve() - f.open }

// fileTable is the size that the kernel's table of this process's files is known to have.
//
// Linux doubles the table when it is full. In a process with threads, the thread that needs the space then waits for about 10 ms. That would
// be an event loop, with all its clients, several times in each reconnect storm.
type fileTable int

// minFileTable takes half a megabyte of the kernel's memory.
const minFileTable = 1 << 16

// growAhead makes the table larger long before it is full, by duplicating a descriptor to a high number.
func (t *fileTable) growAhead(f files) {
	if required := min(max(2*f.open, minFileTable), f.limit); int(*t) < required {
		size := min(max(4*f.open, minFileTable), f.limit)
		*t = fileTable(size)
		if fd, err := unix.FcntlInt(uintptr(syscall.Stderr), unix.F_DUPFD_CLOEXEC, size-1); err == nil { // Otherwise it grows on demand.
			unix.Close(fd)
		}
	}
}

// fileCounter counts open files without listing them, because listing a million takes seconds. Where the kernel does not count them, the
// result is an estimate. Its methods may be called concurrently.
type fileCounter struct {
	kernel   func() int   // The kernel's count, or 0 if it has none.
	estimate func() int   // The open files of connections and requests.
	others   atomic.Int64 // The open files that estimate does not know of.
}

func newFileCounter(estimate func() int) *fileCounter {
	return &fileCounter{kernel: kernelFileCount, estimate: estimate}
}

// countOthers lists the open files to find those that the estimate lacks. Call it before there are many connections.
func (c *fileCounter) countOthers() {
	for _, dir := range []string{"/proc/self/fd", "/dev/fd"} {
		if all, err := os.ReadDir(dir); err == nil {
			c.others.Store(int64(len(all) - c.estimate()))
			return
		}
	}
}

func (c *fileCounter) read() files {
	open := c.kernel()
	if open == 0 {
		open = int(c.others.Load()) + c.estimate()
	}
	return files{limit: fileLimit(), open: open}
}

// kernelFileCount returns the number of open files, which is the size of their directory since Linux 6.2. Elsewhere it returns 0.
func kernelFileCount() int {
	info, err := os.Stat("/proc/self/fd")
	if err != nil {
		return 0
	}
	return int(info.Size())
}

// fileLimit returns how many files this process may have open.
func fileLimit() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32))
}
