package limits

import (
	"fmt"
	"runtime/debug"
)

// Reserve charges the budget n bytes for parsing a reloaded file once, or returns why the file does not fit. The charge ends by itself at
// the next measurement. Reserve may collect garbage first, which takes a second for each few gigabytes.
func (l *Limits) Reserve(n int64) error {
	limit := l.latest.Load().memory
	if limit.limit == 0 {
		return nil
	}
	const large = 1 << 20
	if n < large && l.options.Budget.TakeForChange(n) {
		return nil
	}
	// The budget counts garbage as free, but Go does not collect it before a large allocation. So collect first, to avoid an OOM kill.
	debug.FreeOSMemory()
	if a := l.admission.Load(); a != nil {
		a.measure()
	}
	if l.options.Budget.TakeForChange(n) {
		return nil
	}
	// "It" is the file. The message omits the current usage, because a failure is logged again whenever its text changes.
	return fmt.Errorf("it needs %s, which are not free within %s (%s): raise the limit, or move clients to other edges; mqedge tries again by itself",
		mebibytes(uint64(n)), mebibytes(limit.limit), limit.source)
}

// KeepFree sets a standing headroom for reloads: the bytes for parsing the configuration and the largest file that it names (0 if none).
func (l *Limits) KeepFree(configuration, file int64) {
	l.parseMemory.Store(uint64(configuration + file))
	l.options.Budget.KeepForChanges(configuration, file)
}
