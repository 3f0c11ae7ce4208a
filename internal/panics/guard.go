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

// logInterval is the minimum time between two log lines for the same bug. A client may run into it at each attempt, and a stack takes some
// kilobytes.
const logInterval = time.Minute

// ErrRecovered is the error of an operation that has panicked.
var ErrRecovered = errors.New("mqedge has run into a bug, which its log describes")

// Guard recovers panics, and logs and counts them. It is safe for concurrent use. With a nil guard every panic ends the process, so that a
// test cannot overlook one.
type Guard struct {
	log *slog.Logger

	mu      sync.Mutex
	history History
	logged  map[string]time.Time // By the interrupted functions, so the code bounds its size and not the clients.
}

// History describes the panics that a guard has recovered.
type History struct {
	Count  uint64
	Latest time.Time // It is zero if there was none.
	Place  string    // Where the latest one happened.
	Value  string    // What it said.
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

// Report is for code that calls recover itself. It must be called by the deferred function, while the stack of the panic still exists. It
// ends the process if the panic must not be recovered, and does nothing for a nil value.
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
	if g.isDue(strings.Join(functions, " ")+place, now) {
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

// isDue reports whether a bug is to be logged now, and then remembers that it was.
func (g *Guard) isDue(bug string, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.logged[bug]) < logInterval {
		return false
	}
	g.logged[bug] = now
	return true
}

// endProcess does not return. It panics in a new goroutine, because net/http would recover a panic of this one.
func endProcess(text, stack string) {
	go func() { panic(text + "\n\n" + stack) }()
	select {}
}
