package limits

import (
	"fmt"
	"runtime/debug"
	"time"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/edge/cgroup"
)

// During an upgrade, the old process hands its connections over to a new one, its successor, and both share the memory limits. Each
// subtracts the other's usage from its Go memory limit (see goLimitFor). So as the successor grows, the old process's limit falls, which
// makes its runtime return freed memory to the kernel.
const (
	// handoverTime is how long two processes may take for the handover, with checks every handoverCheckInterval.
	handoverTime          = 5 * time.Minute
	handoverCheckInterval = 50 * time.Millisecond

	// overlapPercent is how much of this process's memory is needed in both processes at once, because a page is only
	// free when the last connection in it has left. minOverlap allows for garbage, which exists even with few connections.
	overlapPercent = 25
	minOverlap     = 8 << 20
)

// FitsSuccessor returns an error if this process and the next one together would exceed the memory of a control group or of the host. The
// kernel could then kill either. An operator's GOMEMLIMIT is also treated as a budget for both processes together.
//
// It collects garbage first, which takes a second for each few gigabytes. On success, it calls expectHandover.
func (l *Limits) FitsSuccessor() error {
	s, goUsed := l.measureSuccessor()
	if operatorControlsGoLimit := !l.options.SetMemoryLimit; operatorControlsGoLimit {
		// baselineGo is the part of the baseline that counts against GOMEMLIMIT.
		inGo := successor{baseline: l.baselineGo.Load() + l.parseMemory.Load(), overlap: s.overlap}
		if err := inGo.fits(memory{source: "GOMEMLIMIT", limit: uint64(debug.SetMemoryLimit(-1)), used: goUsed}, maxUsePercent); err != nil {
			return err
		}
	}
	for _, group := range cgroup.Groups("/") {
		if limit, used, ok := group.Read(); ok {
			if err := s.fits(memory{source: group.Limit, limit: limit, used: used}, maxUsePercent); err != nil {
				return err
			}
		}
	}
	if err := s.fitsHost(); err != nil {
		return err
	}
	l.expectHandover()
	return nil
}

// measureSuccessor collects garbage. It returns what the next process needs, and the memory of this one's Go runtime.
func (l *Limits) measureSuccessor() (s successor, goUsed uint64) {
	debug.FreeOSMemory()
	goUsed, _ = goMemory()
	return successor{baseline: l.baseline.Load() + l.parseMemory.Load(), overlap: max(percentOf(goUsed, overlapPercent), minOverlap)}, goUsed
}

// expectHandover makes the memory measurements more frequent for handoverTime, because the other process changes what is in use.
func (l *Limits) expectHandover() { l.handoverUntil.Store(time.Now().Add(handoverTime).UnixNano()) }

func (l *Limits) inHandover() bool { return time.Now().UnixNano() < l.handoverUntil.Load() }

// successor is what the next process needs in addition to this one, in bytes.
type successor struct {
	baseline uint64 // To start, and to parse the configuration (parseMemory), before it has connections.
	overlap  uint64 // For connections, while they are handed over.
}

func (s successor) fitsHost() error {
	const maxPercent = 100
	return s.fits(hostMemory(), maxPercent)
}

// fits returns an error if more than maxPercent of m would be in use.
func (s successor) fits(m memory, maxPercent uint64) error {
	total := m.used + s.baseline + s.overlap
	if total <= percentOf(m.limit, maxPercent) {
		return nil
	}
	return fmt.Errorf("not enough memory for two processes: %s of %s (%s) are in use, and the new process needs %s, plus %s while connections move; "+
		"provide at least %s, or restart mqedge, which disconnects its clients",
		mebibytes(m.used), mebibytes(m.limit), m.source, mebibytes(s.baseline), mebibytes(s.overlap), mebibytes(total/maxPercent*100))
}

// residentMemory returns the memory of this process in bytes, including the program's code, or 0 where it is not known.
func residentMemory() uint64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	statm, err := self.Statm()
	if err != nil {
		return 0
	}
	return statm.ResidentBytes()
}
