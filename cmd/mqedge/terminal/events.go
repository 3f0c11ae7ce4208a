package terminal

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/journal"
)

// RenderEvents writes events as [Event] formats them.
func RenderEvents(w io.Writer, list journal.EventList, width int) error {
	var text strings.Builder
	for _, e := range list.Events {
		text.WriteString(Event(e, width))
	}
	_, err := io.WriteString(w, cmp.Or(text.String(), "no events yet\n"))
	return err
}

// Event returns an event with its local time, wrapped for a screen of the given width. With width 0 it is one line.
func Event(e journal.Event, width int) string {
	p := page{width: cmp.Or(max(width, 0), 1<<20)}
	if e.Count > 1 && !e.FirstTime.IsZero() {
		e.Text, e.Count = fmt.Sprintf("%s (%d times since %s)", e.Text, e.Count, firstOccurrence(e)), 1
	}
	p.hanging(e.Time.Local().Format(time.DateTime)+"  "+levelName(e.Level)+gap, eventText(e))
	return p.text.String()
}

// firstOccurrence returns the local time of the first occurrence, with its date if the latest was on another day.
func firstOccurrence(e journal.Event) string {
	first := e.FirstTime.Local()
	if first.Format(time.DateOnly) == e.Time.Local().Format(time.DateOnly) {
		return first.Format(time.TimeOnly)
	}
	return first.Format(time.DateTime)
}

// levelName has the same width for all levels.
func levelName(level string) string { return fmt.Sprintf("%-5s", level) }

// eventText begins with the node, if the event has one.
func eventText(e journal.Event) string {
	var text strings.Builder
	for _, a := range e.Attributes {
		if a.Name == "node" {
			text.WriteString(a.Value + ": ")
		}
	}
	text.WriteString(e.Text)
	if e.Count > 1 {
		fmt.Fprintf(&text, " (%d times)", e.Count)
	}
	for _, a := range e.Attributes {
		if a.Name != "node" {
			text.WriteString(" " + a.Name + "=" + a.Value)
		}
	}
	return text.String()
}
