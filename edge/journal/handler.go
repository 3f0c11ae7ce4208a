package journal

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// eventHandler is a slog.Handler that also records events. Every record of level info or above is an event, whatever the log's level.
type eventHandler struct {
	next   slog.Handler
	events *events
	attrs  []Attribute // Added by WithAttrs.
	group  string      // The key prefix from WithGroup, ending in a dot.
}

func (h *eventHandler) Enabled(ctx context.Context, l slog.Level) bool {
	return l >= slog.LevelInfo || h.next.Enabled(ctx, l)
}

func (h *eventHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo {
		attrs := slices.Clone(h.attrs)
		r.Attrs(func(a slog.Attr) bool {
			if a.Key != "stack" { // It is for the log, because an event has a single line.
				attrs = appendAttribute(attrs, h.group, a)
			}
			return true
		})
		at := r.Time
		if at.IsZero() {
			at = time.Now()
		}
		h.events.add(at, r.Level, r.Message, attrs, 1)
	}
	if !h.next.Enabled(ctx, r.Level) {
		return nil
	}
	return h.next.Handle(ctx, r)
}

func (h *eventHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := *h
	with.next, with.attrs = h.next.WithAttrs(attrs), slices.Clone(h.attrs)
	for _, a := range attrs {
		with.attrs = appendAttribute(with.attrs, h.group, a)
	}
	return &with
}

func (h *eventHandler) WithGroup(name string) slog.Handler {
	with := *h
	with.next = h.next.WithGroup(name)
	if name != "" {
		with.group += name + "."
	}
	return &with
}

func appendAttribute(to []Attribute, group string, a slog.Attr) []Attribute {
	value := a.Value.Resolve()
	if value.Kind() == slog.KindGroup {
		if a.Key != "" {
			group += a.Key + "."
		}
		for _, member := range value.Group() {
			to = appendAttribute(to, group, member)
		}
		return to
	}
	if a.Key == "" {
		return to
	}
	return append(to, Attribute{Name: group + a.Key, Value: readable(value)})
}

// readable formats a value without Go's notation for slices and maps.
func readable(value slog.Value) string {
	if value.Kind() != slog.KindAny {
		return value.String()
	}
	var items []string
	switch v := value.Any().(type) {
	case []string:
		items = v
	case map[string]int:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			items = append(items, name+" "+strconv.Itoa(v[name]))
		}
	default:
		return value.String()
	}
	return cmp.Or(strings.Join(items, ", "), "none")
}
