package limits

import (
	"context"
	"log/slog"
	"math"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/mqedge/mqedge/proxy/budget"
)

// Options configure [Limits].
type Options struct {
	Budget      *budget.Budget                       // Decides from this package's measurements whether more work fits.
	Connections func() (accepted uint64, active int) // Counts client connections: all since the start, and the open ones.
	Logger      *slog.Logger

	// BoundConnections bounds the budget by the open files, and by the memory
	// that GOMEMLIMIT and the limits of control groups allow.
	BoundConnections bool
	// SetMemoryLimit sets the Go memory limit by those of the control groups, if
	// BoundConnections is on and GOMEMLIMIT is not set.
	SetMemoryLimit bool
	// Successor says that another process hands its connections over to this one.
	Successor bool
	// PaceGC sets GOGC.
	PaceGC bool
}

// Limits applies the limits of a process. It exports its metrics as a
// [prometheus.Collector].
type Limits struct {
	options Options
	latest  atomic.Pointer[state]
	applied chan struct{}
	files   *fileCounter

	admission   atomic.Pointer[admission] // Nil unless runAdmission is running.
	parseMemory atomic.Uint64             // The memory for parsing the configuration and its files.

	// The memory of this process before it had connections, and how much of that counts against GOMEMLIMIT.
	baseline, baselineGo atomic.Uint64
	// Until this time (Unix nanoseconds), the other process of an upgrade may use the same memory limits.
	handoverUntil atomic.Int64
}

// New returns limits that bound nothing until Run.
func New(o Options) *Limits {
	l := &Limits{options: o, applied: make(chan struct{})}
	l.files = newFileCounter(l.estimateFiles)
	l.latest.Store(&state{})
	return l
}

// Run applies the limits until ctx ends. It is called once.
func (l *Limits) Run(ctx context.Context) {
	l.files.countOthers()
	l.baseline.Store(residentMemory())
	goUsed, _ := goMemory()
	l.baselineGo.Store(goUsed)
	if l.options.Successor {
		l.expectHandover()
	}
	var running sync.WaitGroup
	defer running.Wait()
	if l.options.PaceGC {
		p := &pacer{countSetups: l.options.Budget.Starting, free: l.freeMemory}
		running.Go(func() { p.run(ctx) })
	}
	if l.options.BoundConnections {
		running.Go(func() { l.runAdmission(ctx) })
	} else {
		close(l.applied)
	}
	releaseMemory(ctx, l.options.Connections, l.options.Budget.Starting, debug.FreeOSMemory)
}

// Applied is closed when Run has given the budget its first measurement, or will give it none. Until then the budget admits
// any number of connections.
func (l *Limits) Applied() <-chan struct{} { return l.applied }

// Accepting reports whether new connections are accepted, and if not, why.
func (l *Limits) Accepting() (ok bool, reason string) {
	reason = l.latest.Load().reason()
	return reason == "", reason
}

// Usage holds the memory and files in use, with their limits. A limit of 0 means that there is none, or that none applies.
type Usage struct {
	Memory      uint64 `json:"memory_bytes"` // Excludes reclaimable memory.
	MemoryLimit uint64 `json:"memory_limit_bytes"`
	Files       int    `json:"open_files"`
	FileLimit   int    `json:"open_files_limit"`
}

// Usage returns the result of the last check.
func (l *Limits) Usage() Usage {
	s := l.latest.Load()
	return Usage{Memory: s.memory.needed(), MemoryLimit: s.memory.limit, Files: s.files.open, FileLimit: s.files.limit}
}

// freeMemory returns how much memory the budget had left at the last check.
func (l *Limits) freeMemory() uint64 {
	s := l.latest.Load()
	if s.memory.limit == 0 {
		return math.MaxUint64
	}
	return uint64(max(s.left.Memory, 0))
}

// estimateFiles returns the open files of connections and requests. It is too high for clients that have no connection of their own to an
// endpoint, which is the safe side for the budget.
func (l *Limits) estimateFiles() int {
	_, active := l.options.Connections()
	n := 2 * active
	for _, s := range l.options.Budget.Stats() {
		n += int(s.Held.Files)
	}
	return n
}

func (l *Limits) runAdmission(ctx context.Context) {
	limits := newMemoryLimits(l.options.SetMemoryLimit)
	defer limits.close()
	connections := func() int {
		_, active := l.options.Connections()
		return active
	}
	a := &admission{
		readMemory: limits.read, readFiles: l.files.read, collect: debug.FreeOSMemory, budget: l.options.Budget,
		connections: connections, log: l.options.Logger, latest: &l.latest, inHandover: l.inHandover,
	}
	l.admission.Store(a)
	defer l.admission.Store(nil)
	l.latest.Store(a.measure())
	close(l.applied)
	a.run(ctx)
}
