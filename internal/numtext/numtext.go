// Package numtext formats numbers and durations for people to read, such as "28,232 ports" or "1h30m". It also sorts names that contain
// numbers, so that node9 comes before node10.
package numtext

import (
	"fmt"
	"strings"
	"time"
)

// Integer is a type of number that can be formatted.
type Integer interface{ ~int | ~int64 | ~uint64 }

// Grouped formats a number with commas between thousands, such as 48,210.
func Grouped[N Integer](n N) string {
	s := fmt.Sprintf("%d", n)
	first := strings.IndexAny(s, "0123456789") // after the sign
	for i := len(s) - 3; i > first; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count formats a number with a noun whose plural ends in s, such as "1 port" or "28,232 ports".
func Count[N Integer](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if strings.HasSuffix(noun, "ss") {
		return Grouped(n) + " " + noun + "es"
	}
	return Grouped(n) + " " + noun + "s"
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
