package limits

import (
	"fmt"
	"runtime/debug"
	"time"

	"github.com/prometheus/procfs"

	"github.com/mqedge/mqedge/edge/cgroup"
)

// During an upgrade two processes share the limits, and connections pass from one to the other. Each sets its Go memory
// limit by what the other uses (see goLimitFor), so what the old one has freed is returned before the new one needs it.
const (
	// sharedFor is how long two processes may take for the handover, with checks every checkShared.
	sharedFor   = 5 * time.Minute
	checkShared = 50 * time.Millisecond

	// overlapShare is the share of this process's memory that connections take up in both processes, because a page is only
	// free when the last connection in it has left. With few connections it is garbage, of which there is always some.
	overlapShare = 25 // percent
	minOverlap   = 8 << 20
)

// FitsSuccessor returns why there is no memory for the next process while this one still runs, or nil. Without that memory
// the kernel could kill either. Both together have to stay below each limit, also below GOMEMLIMIT. It collects garbage
// first, which takes a second for each few gigabytes.
func (l *Limits) FitsSuccessor() error {
	s, goUsed := l.measureSuccessor()
	if !l.options.SetMemoryLimit { // else it is not the operator's
		inGo := successor{fresh: l.freshGo.Load() + l.parsing.Load(), overlap: s.overlap}
		if err := inGo.fits(memory{source: "GOMEMLIMIT", limit: uint64(debug.SetMemoryLimit(-1)), used: goUsed}, maxShare); err != nil {
			return err
		}
	}
	for _, group := range cgroup.Groups("/") {
		if limit, used, ok := group.Read(); ok {
			if err := s.fits(memory{source: group.Limit, limit: limit, used: used}, maxShare); err != nil {
				return err
			}
		}
	}
	if err := s.fits(hostMemory(), 100); err != nil {
		return err
	}
	l.share()
	return nil
}

// measureSuccessor collects garbage. It returns what the next process needs, and the memory of this one's Go runtime.
func (l *Limits) measureSuccessor() (s successor, goUsed uint64) {
	debug.FreeOSMemory()
	goUsed, _ = goMemory()
	return successor{fresh: l.fresh.Load() + l.parsing.Load(), overlap: max(percentOf(goUsed, overlapShare), minOverlap)}, goUsed
}

// share checks the limits more often for a while, because another process changes what is in use.
func (l *Limits) share() { l.sharedUntil.Store(time.Now().Add(sharedFor).UnixNano()) }

func (l *Limits) shared() bool { return time.Now().UnixNano() < l.sharedUntil.Load() }

// successor is what the next process needs in addition to this one, in bytes.
type successor struct {
	fresh   uint64 // before it has connections
	overlap uint64 // for connections, while they are handed over
}

// fits returns an error if more than a share of m would be in use, in percent.
func (s successor) fits(m memory, share uint64) error {
	total := m.used + s.fresh + s.overlap
	if total <= percentOf(m.limit, share) {
		return nil
	}
	return fmt.Errorf("not enough memory for two processes: %s of %s (%s) are in use, and the new process needs %s, plus %s while connections move; "+
		"provide at least %s, or restart mqedge, which disconnects its clients",
		mebibytes(m.used), mebibytes(m.limit), m.source, mebibytes(s.fresh), mebibytes(s.overlap), mebibytes(total/share*100))
}

// residentMemory returns the memory of this process in bytes, with the text of the program, or 0 where it is not known.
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
