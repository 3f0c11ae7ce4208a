// Package panics limits the damage of a panic to the one connection whose code has panicked. Code that works for a single connection runs
// under a [Guard]. After a panic, the guard's caller closes that connection, and all other connections continue.
//
// A panic is not recovered if it has interrupted code that changes the state of several connections. That state may be half changed, or its
// lock may still be held. It is better for the process to crash and restart than to hang or to mix up its clients. scope.go decides which
// code belongs to a single connection.
package panics

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

// logInterval is the minimum time between two log lines for the same bug. A client may trigger the bug at each reconnect, and a stack trace
// takes some kilobytes.
const logInterval = time.Minute

// ErrRecovered is the error of an operation that has panicked.
var ErrRecovered = errors.New("mqedge has run into a bug, which its log describes")

// Guard recovers panics, and logs and counts them. It is safe for concurrent use. With a nil guard every panic ends the process, so that a
// test cannot overlook one.
type Guard struct {
	log *slog.Logger

	mu      sync.Mutex
	history History
	logged  map[string]time.Time // When each bug was last logged. The keys are call stacks, so clients cannot inflate the map.
}

// History describes the panics that a guard has recovered.
type History struct {
	Count  uint64
	Latest time.Time // Zero if there was no panic.
	Place  string    // Where the latest panic happened, as given to [Guard.Run].
	Value  string    // The value of the latest panic.
}

// NewGuard returns a guard that has recovered nothing yet.
func NewGuard(log *slog.Logger) *Guard { return &Guard{log: log, logged: make(map[string]time.Time)} }

// Run calls f, and reports whether it has returned normally. If not, the caller must close the connection and release what it holds. place
// tells an operator what f does, such as "the setup of a connection".
func (g *Guard) Run(place string, f func()) (returned bool) {
	defer func() {
		if !returned {
			g.Report(place, recover())
		}
	}()
	f()
	return true
}

// Report logs and counts a panic for code that calls recover itself. Call it from the deferred function, while the panic's stack still
// exists. It ends the process if the panic has interrupted shared code, and does nothing for a nil value.
func (g *Guard) Report(place string, value any) {
	if value == nil {
		return
	}
	text, stack := fmt.Sprint(value), string(debug.Stack())
	if g == nil {
		endProcess(text, stack)
	}
	functions := interrupted()
	if function := firstShared(functions); function != "" {
		endProcess(text+" [not recovered, because "+function+" works for several connections]", stack)
	}
	now := time.Now()
	g.count(place, text, now)
	if g.shouldLog(strings.Join(functions, " ")+place, now) {
		g.log.Error("recovered from a panic and closed the connection; please report this bug", "place", place, "panic", text, "stack", stack)
	}
}

// History returns what has been recovered so far.
func (g *Guard) History() History {
	if g == nil {
		return History{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.history
}

func (g *Guard) count(place, value string, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.history = History{Count: g.history.Count + 1, Latest: now, Place: place, Value: value}
}

// shouldLog reports whether a bug is to be logged now, and then remembers that it was.
func (g *Guard) shouldLog(bug string, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.logged[bug]) < logInterval {
		return false
	}
	g.logged[bug] = now
	return true
}

// endProcess crashes the process. It panics in a new goroutine, because net/http would recover a panic in the calling goroutine.
func endProcess(text, stack string) {
	go func() { panic(text + "\n\n" + stack) }()
	select {}
}
