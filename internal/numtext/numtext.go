// Package numtext formats numbers and durations for people to read, such as "28,232 ports" or "1h30m".
package numtext

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
)

// Integer is a type of number that can be formatted.
type Integer interface{ ~int | ~int64 | ~uint64 }

// Grouped formats a number with commas between thousands, such as 48,210.
func Grouped[N Integer](n N) string { return humanize.Comma(int64(n)) }

// Count formats a number with a noun, such as "1 port" or "28,232 ports".
func Count[N Integer](n N, noun string) string {
	return Grouped(n) + " " + english.PluralWord(int(n), noun, "")
}

// Duration formats a duration as one writes it in a flag, such as 10m, 1h30m or 1.5s. It rounds to milliseconds, and from one second on to
// tenths of a second.
func Duration(d time.Duration) string {
	precision := time.Millisecond
	if d >= time.Second {
		precision = 100 * time.Millisecond
	}
	text := d.Round(precision).String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-len("0s")]
		}
	}
	return text
}

// FirstOf returns the first n texts, followed by the number of the others if there are any.
func FirstOf(texts []string, n int) []string {
	if len(texts) <= n {
		return texts
	}
	return append(texts[:n:n], fmt.Sprintf("and %d more", len(texts)-n))
}
