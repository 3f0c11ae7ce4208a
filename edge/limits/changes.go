package limits

import (
	"fmt"
	"runtime/debug"
)

// Reserve charges the memory for parsing a changed file, or returns why it does not fit. It may collect garbage first, which takes a second
// for each few gigabytes.
func (l *Limits) Reserve(n int64) error {
	limit := l.latest.Load().memory
	if limit.limit == 0 {
		return nil
	}
	// The budget counts garbage as free. But Go does not collect it before a large allocation, and the kernel does not wait.
	const large = 1 << 20
	if n < large && l.options.Budget.TakeForChange(n) {
		return nil
	}
	debug.FreeOSMemory()
	if a := l.admission.Load(); a != nil {
		a.measure()
	}
	if l.options.Budget.TakeForChange(n) {
		return nil
	}
	// The text has no figure that changes, because a failure is logged again when its text does.
	return fmt.Errorf("it needs %s, which are not free within %s (%s): raise the limit, or move clients to other edges; mqedge tries again by itself",
		mebibytes(uint64(n)), mebibytes(limit.limit), limit.source)
}

// KeepFree makes clients leave memory for parsing the configuration and the largest of its files. The latter is 0 if it names none.
func (l *Limits) KeepFree(configuration, file int64) {
	l.parsing.Store(uint64(configuration + file))
	l.options.Budget.KeepForChanges(configuration, file)
}
