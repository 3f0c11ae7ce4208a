package journal

import (
	"log/slog"
	"strings"
	"testing"
)

func TestALongLineKeepsAllOfItsFields(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var line string
		h := newDynamicHandler(func(_ slog.Record, f formatter) { line = string(f(1000)) })
		h.configure("info", format)
		long := strings.Repeat("\x1b\n\u202e", 10_000)
		slog.New(h).Info(long, "names", []string{long}, "reason", "denied")
		if len(line) > 1000 || !strings.Contains(line, "names") || !strings.Contains(line, "denied") || strings.ContainsAny(line[:len(line)-1], "\x1b\n\u202e") {
			t.Errorf("%s: %d bytes: %.200q", format, len(line), line)
		}
	}
}
