package main

import (
	"fmt"
	"io"
	"time"
)

// These times apply to progress that goes to a file or a pipe.
const (
	// logDelay skips the first moments of a wait, in which the other edges seem silent.
	logDelay    = time.Second
	logInterval = 5 * time.Second
)

// statusLine is a line of a terminal that each text replaces.
type statusLine struct {
	w    io.Writer
	logs bool // Other writers get a new line now and then. Otherwise they get nothing.

	logged  string
	nextLog time.Time
}

func newStatusLine(w io.Writer, logs bool) *statusLine {
	return &statusLine{w: w, logs: logs, nextLog: time.Now().Add(logDelay)}
}

func (l *statusLine) show(text string) {
	isNews := text != "" && text != l.logged
	switch {
	case isTerminal(l.w):
		fmt.Fprintf(l.w, "\r\x1b[K\x1b[?7l%s\x1b[?7h", text) // Wrapping is off, because only one row can be replaced.
	case l.logs && isNews && time.Now().After(l.nextLog):
		l.logged, l.nextLog = text, time.Now().Add(logInterval)
		fmt.Fprintln(l.w, "waiting:", text)
	}
}
