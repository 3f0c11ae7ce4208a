package terminal

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/journal"
)

// RenderEvents writes events, one a line if it fits into the given width; 0 means 80 columns.
func RenderEvents(w io.Writer, list journal.EventList, width int) error {
	p := page{width: cmp.Or(max(width, 0), defaultWidth)}
	for _, e := range list.Events {
		p.hanging(e.Time.Local().Format(time.DateTime)+"  "+levelName(e.Level)+gap, eventText(e))
	}
	if len(list.Events) == 0 {
		p.line(0, "nothing yet")
	}
	_, err := io.WriteString(w, p.text.String())
	return err
}

// levelName has the same width for all levels.
func levelName(level string) string { return fmt.Sprintf("%-5s", level) }

func eventText(e journal.Event) string {
	var text strings.Builder
	text.WriteString(e.Text)
	if e.Count > 1 {
		fmt.Fprintf(&text, " (%d times)", e.Count)
	}
	for _, a := range e.Attributes {
		text.WriteString(" " + a.Name + "=" + a.Value)
	}
	return text.String()
}
