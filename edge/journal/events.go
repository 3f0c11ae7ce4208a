package journal

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/safetext"
)

const (
	// maxEvents is the number of events that are kept. A new one replaces the oldest.
	maxEvents = 500
	// mergeWithin is the maximum time between equal events that are merged.
	mergeWithin = 10 * time.Minute
	// Bounds for one event. The rest is dropped.
	maxAttributes = 16
	maxValue      = 1024 // bytes
)

// volatileAttributes are ignored when events are compared for merging.
var volatileAttributes = []string{"after", "connections", "lines", "peer", "reason", "since", "used", "withheld"}

// events keeps the latest events. The zero value is empty.
type events struct {
	mu        sync.Mutex
	lastID    uint64
	base      uint64 // Ids up to this one belong to previous processes.
	forgotten uint64
	list      []entry // Sorted by id.
}

type entry struct {
	Event
	mergeKey string // Events with the same key are merged. It is empty for events of previous processes, which are not merged with new ones.
}

// add adds n occurrences of an event.
func (e *events) add(now time.Time, level slog.Level, text string, attrs []Attribute, n uint64) {
	attrs = attrs[:min(len(attrs), maxAttributes)]
	for i := range attrs {
		attrs[i].Value = truncate(attrs[i].Value)
	}
	r := entry{
		mergeKey: mergeKeyOf(level, text, attrs),
		Time:     now, FirstTime: now, Count: n, Level: levelName(level), Text: truncate(text), Attributes: attrs,
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.lastID++
	r.ID, r.FirstID = e.lastID, e.lastID
	if i := slices.IndexFunc(e.list, func(o entry) bool { return o.mergeKey == r.mergeKey && now.Sub(o.Time) < mergeWithin }); i >= 0 {
		before := e.list[i]
		r.FirstID, r.FirstTime, r.Count = before.FirstID, before.FirstTime, before.Count+n
		e.list = slices.Delete(e.list, i, i+1)
	}
	if len(e.list) >= maxEvents {
		e.list = slices.Delete(e.list, 0, 1)
		e.forgotten++
	}
	e.list = append(e.list, r)
}

// since returns the events after an id. An id from the future belongs to an earlier process, so all events are returned.
func (e *events) since(id uint64) EventList {
	e.mu.Lock()
	defer e.mu.Unlock()
	if id > e.lastID {
		id = 0
	}
	from, _ := slices.BinarySearchFunc(e.list, id+1, func(r entry, id uint64) int {
		if r.ID < id {
			return -1
		}
		return 1
	})
	l := EventList{Last: e.lastID, Forgotten: e.forgotten}
	for _, r := range e.list[from:] {
		l.Events = append(l.Events, r.Event)
	}
	return l
}

func mergeKeyOf(level slog.Level, text string, attrs []Attribute) string {
	var b strings.Builder
	b.WriteString(level.String() + "\x00" + text)
	for _, a := range attrs {
		if !slices.Contains(volatileAttributes, a.Name) {
			b.WriteString("\x00" + a.Name + "\x00" + a.Value)
		}
	}
	return b.String()
}

func levelName(l slog.Level) string {
	switch {
	case l >= slog.LevelError:
		return "error"
	case l >= slog.LevelWarn:
		return "warn"
	}
	return "info"
}

// truncate returns a valid copy of the beginning of s. It copies because s may be a small part of a large text.
func truncate(s string) string {
	return strings.Clone(safetext.Truncate(strings.ToValidUTF8(s, "\uFFFD"), maxValue))
}
