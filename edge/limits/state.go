package limits

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// state is the result of the last check.
type state struct {
	memory      memory // the closest limit; zero if there is none
	memoryShort bool
	files       files
	filesShort  bool
	starting    int           // connections that are not relayed yet
	left        budget.Amount // for the connections of clients
}

// resumeAt returns how much memory may be in use when a shortage ends. The reserve for hooks and starting connections lower it.
func (s *state) resumeAt() uint64 {
	return uint64(max(int64(s.memory.needed())+s.left.Memory-int64(percentOf(s.memory.limit, maxShare-resumeShare)), 0))
}

// reason is why no connections are accepted, or "".
func (s *state) reason() string {
	switch {
	case s.memoryShort:
		return fmt.Sprintf("memory is short, so no more connections are accepted: %v in use and %d connections being set up; accepting resumes at %s",
			s.memory, s.starting, mebibytes(s.resumeAt()))
	case s.filesShort:
		return fmt.Sprintf("open files are short, so no more connections are accepted: %d of %d are open, and %d are reserved; %s",
			s.files.open, s.files.limit, s.files.reserve(), remedyFiles)
	}
	return ""
}

// shortage decides whether something has run out. During a burst of connections
// that happens repeatedly for a moment, which does not count.
type shortage struct {
	short bool
	since time.Time // of short
	full  time.Time // since when there has been no capacity; zero while there is some
}

// update takes the result of another check. It reports whether the shortage
// begins or ends with it, and how long the state before lasted.
func (s *shortage) update(now time.Time, full, recovered bool) (changed bool, lasted time.Duration) {
	switch {
	case !full:
		s.full = time.Time{}
	case s.full.IsZero():
		s.full = now
	}
	if s.short && recovered || !s.short && full && now.Sub(s.full) >= shortAfter {
		lasted = now.Sub(s.since)
		s.short, s.since = !s.short, now
		return true, lasted
	}
	return false, 0
}

// capacity returns for how many more connections there is memory, and for how many there are files.
func (s *state) capacity() (byMemory, byFiles int64) {
	return s.left.Memory / budget.ConnectionMemory, s.left.Files / 2
}
