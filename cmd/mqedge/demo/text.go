package demo

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqedge/mqedge/internal/wordwrap"
)

const width = 80

// wrap wraps text after a prefix, and indents the later lines by the length of the prefix.
func wrap(prefix, text string) []string {
	indent := utf8.RuneCountInString(prefix)
	return strings.Split(prefix+wordwrap.Indented(text, width-indent, strings.Repeat(" ", indent)), "\n")
}

// brief formats a duration with few digits.
func brief(d time.Duration) string {
	switch {
	case d >= time.Second:
		return fmt.Sprintf("%.1fs", d.Seconds())
	case d >= 10*time.Millisecond:
		return fmt.Sprintf("%dms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1fms", float64(d.Microseconds())/1000)
}
