package gossip

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// warnInterval is the minimum time between two warnings from memberlist.
const warnInterval = 10 * time.Second

// logWriter turns the lines of memberlist's logger into log records. Refused messages are counted instead. What memberlist calls errors are
// mostly normal events on a network, so they are logged as warnings, at a limited rate.
type logWriter struct {
	node *Node

	mu          sync.Mutex
	lastWarning time.Time
	suppressed  int
}

// rejections are substrings of the lines which mean that memberlist refused a message. Some omit a letter whose case may vary.
var rejections = []struct{ part, reason string }{
	{"unacceptable label", refusedLabel},
	{"label header", refusedMalformed}, // or empty, from a port scan or a health check
	{"ecrypt packet failed", refusedKey},
	{"could decrypt the message", refusedKey},
	{"remote state is not encrypted", refusedKey},
	{"annot decrypt", refusedKey},
	{"protocol version", refusedProtocol},
	{"msg type (", refusedMalformed},
	{"failed to decode", refusedMalformed},
	{"failed to decompress", refusedMalformed},
	{"exceeds limit", refusedMalformed},
	{"larger than limit", refusedMalformed},
}

// expectedWarnings are complaints about things that the node causes itself or handles elsewhere.
var expectedWarnings = []string{
	"ignoring alive message", // refused by NotifyAlive, which counts
	"ping for unexpected node",
	"Refuting an alive message",
	"use of closed network connection",
	"operation was canceled",
	"context canceled",
}

func (w *logWriter) Write(line []byte) (int, error) {
	level, text := parseLine(string(line))
	if member, found := probedOnlyOverTCP(text); found {
		w.node.noteLostResponse(member)
	}
	if level >= slog.LevelWarn {
		for _, r := range rejections {
			if strings.Contains(text, r.part) || strings.Contains(strings.ToLower(text), r.part) {
				w.node.refusals.add(r.reason, text)
				return len(line), nil
			}
		}
		for _, part := range expectedWarnings {
			if strings.Contains(text, part) {
				level = slog.LevelDebug
			}
		}
	}
	if level >= slog.LevelWarn {
		w.mu.Lock()
		defer w.mu.Unlock()
		if time.Since(w.lastWarning) < warnInterval {
			w.suppressed++
			return len(line), nil
		}
		w.node.log.Warn("gossip: "+text, "withheld", w.suppressed)
		w.lastWarning, w.suppressed = time.Now(), 0
		return len(line), nil
	}
	if w.node.log.Enabled(context.Background(), slog.LevelDebug) {
		w.node.log.Debug("gossip: " + text)
	}
	return len(line), nil
}

// probedOnlyOverTCP returns the member that a line names, if it says that a probe has failed over UDP and worked over TCP. memberlist has no
// callback for that.
func probedOnlyOverTCP(text string) (member string, found bool) {
	rest, found := strings.CutPrefix(text, "Was able to connect to ")
	if !found {
		return "", false
	}
	member, _, found = strings.Cut(rest, " over TCP but UDP probes failed")
	return member, found
}

// parseLine splits "[LEVEL] memberlist: text".
func parseLine(line string) (slog.Level, string) {
	level := slog.LevelWarn
	text := strings.TrimSpace(line)
	if end := strings.Index(text, "] "); strings.HasPrefix(text, "[") && end > 0 {
		switch text[1:end] {
		case "DEBUG", "INFO":
			level = slog.LevelDebug
		}
		text = text[end+2:]
	}
	return level, strings.TrimPrefix(text, "memberlist: ")
}
