package exhook

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/mqedge/mqedge/balancer"
)

// eventLog queues log lines for another goroutine to write, because the event loop must not block. Use it for rare events only.
type eventLog struct {
	logger   *slog.Logger
	upstream string
	pool     *balancer.Pool
	lines    chan logLine
	dropped  atomic.Uint64 // Lines dropped because the channel was full.
}

type logLine struct {
	level slog.Level
	text  string
	attrs []any
}

// add queues a line, or drops it if too many are queued.
func (l *eventLog) add(level slog.Level, text string, attrs ...any) {
	select {
	case l.lines <- logLine{level, text, attrs}:
	default:
		l.dropped.Add(1)
	}
}

// write writes a line at once, and may block. If the first attribute is "endpoint" and there is no "node", it adds the endpoint's node.
func (l *eventLog) write(level slog.Level, text string, attrs ...any) {
	if len(attrs) > 1 && attrs[0] == "endpoint" && !slices.Contains(attrs, "node") {
		attrs = append(attrs, "node", balancer.LogName(l.pool.NodeOf(fmt.Sprint(attrs[1]))))
	}
	l.logger.Log(context.Background(), level, text, append(attrs, "upstream", l.upstream)...)
}

// run writes the queued lines until finished is closed and none is left.
func (l *eventLog) run(finished <-chan struct{}) {
	for {
		select {
		case line := <-l.lines:
			l.write(line.level, line.text, line.attrs...)
			if lost := l.dropped.Swap(0); lost > 0 {
				l.write(slog.LevelWarn, fmt.Sprintf("%d log lines were dropped", lost))
			}
		case <-finished:
			if len(l.lines) == 0 {
				return
			}
		}
	}
}
