package journal

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/mqedge/mqedge/internal/safetext"
)

// dynamicHandler is a slog.Handler whose level and format can change at any time. Loggers that
// were derived from it change too.
type dynamicHandler struct {
	settings *settings
	write    func(r slog.Record, line formatter)
	derive   func(slog.Handler) slog.Handler // Replays the calls of WithAttrs and WithGroup.
}

// formatter returns a record as a line of at most size bytes, including its line break. The caller may keep the line.
type formatter func(size int) []byte

// minValue is the size below which shortening a value gains nothing.
const minValue = 16

type settings struct {
	level slog.LevelVar
	json  atomic.Bool
}

// newDynamicHandler returns a handler that writes text from level info.
func newDynamicHandler(write func(slog.Record, formatter)) *dynamicHandler {
	return &dynamicHandler{settings: &settings{}, write: write, derive: func(h slog.Handler) slog.Handler { return h }}
}

// configure sets the minimum level and the format, text or json, of all loggers.
func (h *dynamicHandler) configure(level, format string) {
	if err := h.settings.level.UnmarshalText([]byte(level)); err != nil {
		h.settings.level.Set(slog.LevelInfo)
	}
	h.settings.json.Store(format == "json")
}

func (h *dynamicHandler) Enabled(_ context.Context, l slog.Level) bool {
	return l >= h.settings.level.Level()
}

func (h *dynamicHandler) Handle(ctx context.Context, r slog.Record) error {
	whole := h.format(ctx, r, nil)
	h.write(r, func(size int) []byte {
		line := whole
		// The longest values are shortened instead of the line, so that all fields remain and JSON stays valid.
		for limit := size * 3 / 4; len(line) > size && limit >= minValue; limit = limit * 3 / 4 {
			line = h.format(ctx, r, func(_ []string, a slog.Attr) slog.Attr { return shortened(a, limit) })
		}
		return line
	})
	return nil
}

func (h *dynamicHandler) format(ctx context.Context, r slog.Record, replace func([]string, slog.Attr) slog.Attr) []byte {
	var line bytes.Buffer
	o := &slog.HandlerOptions{ReplaceAttr: replace}
	if !h.settings.json.Load() {
		o.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
			if _, isMap := a.Value.Any().(map[string]int); isMap {
				a = slog.String(a.Key, readable(a.Value))
			}
			if replace != nil {
				a = replace(groups, a)
			}
			return a
		}
		_ = h.derive(slog.NewTextHandler(&line, o)).Handle(ctx, r) // Writing to a buffer cannot fail.
		return line.Bytes()
	}
	_ = h.derive(slog.NewJSONHandler(&line, o)).Handle(ctx, r)
	return safetext.JSON(line.Bytes())
}

func shortened(a slog.Attr, size int) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
		return a
	}
	if text := a.Value.String(); len(text) > size {
		return slog.String(a.Key, safetext.Shorten(text, size))
	}
	return a
}

func (h *dynamicHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	derive := func(r slog.Handler) slog.Handler { return h.derive(r).WithAttrs(attrs) }
	return &dynamicHandler{settings: h.settings, write: h.write, derive: derive}
}

func (h *dynamicHandler) WithGroup(name string) slog.Handler {
	derive := func(r slog.Handler) slog.Handler { return h.derive(r).WithGroup(name) }
	return &dynamicHandler{settings: h.settings, write: h.write, derive: derive}
}
