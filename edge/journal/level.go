package journal

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
)

// levelled is a slog.Handler whose level and format can change at any time. Loggers that
// were derived from it change too.
type levelled struct {
	settings *settings
	write    func(r slog.Record, line []byte) // may keep the line
	derive   func(slog.Handler) slog.Handler  // what With and WithGroup added
}

type settings struct {
	level slog.LevelVar
	json  atomic.Bool
}

// newLevelled returns a handler that writes text from level info.
func newLevelled(write func(slog.Record, []byte)) *levelled {
	return &levelled{settings: &settings{}, write: write, derive: func(h slog.Handler) slog.Handler { return h }}
}

// use sets the minimum level and the format, text or json, of all loggers.
func (h *levelled) use(level, format string) {
	if err := h.settings.level.UnmarshalText([]byte(level)); err != nil {
		h.settings.level.Set(slog.LevelInfo)
	}
	h.settings.json.Store(format == "json")
}

func (h *levelled) Enabled(_ context.Context, l slog.Level) bool {
	return l >= h.settings.level.Level()
}

func (h *levelled) Handle(ctx context.Context, r slog.Record) error {
	var line bytes.Buffer
	var format slog.Handler = slog.NewTextHandler(&line, nil)
	if h.settings.json.Load() {
		format = slog.NewJSONHandler(&line, nil)
	}
	if err := h.derive(format).Handle(ctx, r); err != nil {
		return err
	}
	h.write(r, line.Bytes())
	return nil
}

func (h *levelled) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &levelled{h.settings, h.write, func(r slog.Handler) slog.Handler { return h.derive(r).WithAttrs(attrs) }}
}

func (h *levelled) WithGroup(name string) slog.Handler {
	return &levelled{h.settings, h.write, func(r slog.Handler) slog.Handler { return h.derive(r).WithGroup(name) }}
}
