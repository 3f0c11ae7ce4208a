package main

import (
	"fmt"
	"io"
	"time"
)

// These times apply to progress that goes to a file or a pipe.
const (
	// logDelay skips the start of a wait, when the other edges may not have reported yet, and would be logged as silent.
	logDelay    = time.Second
	logInterval = 5 * time.Second
)

// statusLine is a line of a terminal that each text replaces.
type statusLine struct {
	w            io.Writer
	logsProgress bool // If w is not a terminal, print a line now and then instead of nothing.

	logged  string
	nextLog time.Time
}

func newStatusLine(w io.Writer, logsProgress bool) *statusLine {
	return &statusLine{w: w, logsProgress: logsProgress, nextLog: time.Now().Add(logDelay)}
}

func (l *statusLine) show(text string) {
	isNews := text != "" && text != l.logged
	switch {
	case isTerminal(l.w):
		fmt.Fprintf(l.w, "\r\x1b[K\x1b[?7l%s\x1b[?7h", text) // Wrapping is off, because only one row can be replaced.
	case l.logsProgress && isNews && time.Now().After(l.nextLog):
		l.logged, l.nextLog = text, time.Now().Add(logInterval)
		fmt.Fprintln(l.w, "waiting:", text)
	}
}
