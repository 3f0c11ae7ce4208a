// Package wordwrap breaks text into lines between words.
package wordwrap

import (
	"strings"
	"unicode/utf8"
)

// Lines breaks text into lines of at most width characters. Any run of white space counts as one space. A word that is longer than width
// stays whole, on a line of its own. There is always at least one line.
func Lines(text string, width int) []string { return LinesFunc(text, width, utf8.RuneCountInString) }

// LinesFunc is like [Lines], but measures each word with the given function, for example in the columns of a terminal.
func LinesFunc(text string, width int, measure func(word string) int) []string {
	lines, used := []string{""}, 0
	for word := range strings.FieldsSeq(text) {
		n, last := measure(word), len(lines)-1
		switch {
		case lines[last] == "":
			lines[last], used = word, n
		case used+1+n > width:
			lines, used = append(lines, word), n
		default:
			lines[last] += " " + word
			used += 1 + n
		}
	}
	return lines
}

// Indented is like [Lines], but returns one string in which every line except the first begins with indent. The indent does not count
// towards the width, and the last line has no line break.
func Indented(text string, width int, indent string) string {
	return strings.Join(Lines(text, width), "\n"+indent)
}
