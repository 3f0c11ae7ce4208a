package limits

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// state is the result of the last check.
type state struct {
	memory      memory // The limit with the least free space, or zero if there is none.
	memoryShort bool
	files       files
	filesShort  bool
	inSetup     int           // Connections that are still being set up.
	left        budget.Amount // What is left for new client connections.
}

// resumeMargin returns how much memory must be left for a shortage to end.
func (s *state) resumeMargin() int64 {
	return int64(percentOf(s.memory.limit, maxUsePercent-resumePercent))
}

// resumeAt returns the memory usage at which a shortage ends. It can be below resumePercent, because some memory is kept free for hook
// calls, reloads and the connections in setup.
func (s *state) resumeAt() uint64 {
	usage := int64(s.memory.needed())
	usageWhenFull := usage + s.left.Memory
	return uint64(max(usageWhenFull-s.resumeMargin(), 0))
}

// reason is why no connections are accepted, or "".
func (s *state) reason() string {
	switch {
	case s.memoryShort:
		return fmt.Sprintf("memory is short, so no more connections are accepted: %v in use and %d connections being set up; accepting resumes at %s",
			s.memory, s.inSetup, mebibytes(s.resumeAt()))
	case s.filesShort:
		return fmt.Sprintf("open files are short, so no more connections are accepted: %d of %d are open, and %d are reserved; %s",
			s.files.open, s.files.limit, s.files.reserve(), remedyFiles)
	}
	return ""
}

// shortage decides whether something has run out. During a burst of connections
// that happens repeatedly for a moment, which does not count.
type shortage struct {
	short     bool
	since     time.Time // When short last changed.
	fullSince time.Time // Zero while there is capacity.
}

// update records a check: full means that no connection fits, and recovered that enough is free to end a shortage. It reports whether a
// shortage begins or ends, and how long the previous state lasted.
func (s *shortage) update(now time.Time, full, recovered bool) (changed bool, lasted time.Duration) {
	switch {
	case !full:
		s.fullSince = time.Time{}
	case s.fullSince.IsZero():
		s.fullSince = now
	}
	ends := s.short && recovered
	begins := !s.short && full && now.Sub(s.fullSince) >= shortAfter
	if ends || begins {
		lasted = now.Sub(s.since)
		s.short, s.since = !s.short, now
		return true, lasted
	}
	return false, 0
}

// capacity returns for how many more connections there is memory, and for how many there are files.
func (s *state) capacity() (byMemory, byFiles int64) {
	const socketsPerConnection = 2
	return s.left.Memory / budget.ConnectionMemory, s.left.Files / socketsPerConnection
}
