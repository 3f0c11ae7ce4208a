package problems

import "time"

// window is the time over which counters are judged. An increase counts for between one and two windows.
const window = 15 * time.Second

// trends turns counters into their recent increase. The zero value is ready.
type trends struct {
	older, newer map[counter]uint64 // The values at the beginning of the previous window, and of this one.
	began        time.Time          // When this window began.
}

type counter struct{ subject, name string }

// advance is called before the counters of a moment are passed to increase. It also forgets counters that no longer exist.
func (t *trends) advance(now time.Time) {
	if now.Sub(t.began) >= window {
		t.older = t.newer
		t.newer = make(map[counter]uint64)
		t.began = now
	}
}

// increase returns how much a counter has recently grown. It is 0 for a new counter, and for one that was reset.
func (t *trends) increase(subject, name string, value uint64) uint64 {
	c := counter{subject, name}
	if _, known := t.newer[c]; !known {
		t.newer[c] = value
	}
	before, known := t.older[c]
	if !known {
		before = t.newer[c]
	}
	return value - min(before, value)
}
