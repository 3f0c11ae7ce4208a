package route

import (
	"bytes"
	"slices"
	"strings"
)

// Patterns matches texts. "*" in a pattern stands for any number of characters. The zero value matches nothing.
//
// Exact names, and those with one "*" at an end, are found without comparing each, because lists can be long.
type Patterns struct {
	any                bool       // "*" is one of them
	texts              hashes     // exact names, prefixes and suffixes
	prefixes, suffixes []int      // their different lengths
	others             [][]string // the parts between the "*"
}

// The kinds of texts.
const (
	exactText = iota
	prefixText
	suffixText
)

// NewPatterns returns a matcher for a list of patterns.
func NewPatterns(list []string) *Patterns {
	p := new(Patterns)
	for _, pattern := range list {
		p.Add(pattern)
	}
	return p
}

// PathPatterns returns patterns for paths of HTTP. A path without "*" stands for a directory: /mqtt for /mqtt and /mqtt/x, but not for /mqttx.
func PathPatterns(paths []string) []string {
	var patterns []string
	for _, path := range paths {
		patterns = append(patterns, path)
		if !strings.Contains(path, "*") {
			patterns = append(patterns, strings.TrimSuffix(path, "/")+"/*")
		}
	}
	return patterns
}

// PatternMemory returns the bytes that a pattern needs in addition to [MemoryFor]. Only those with "*" in the middle or with several need any.
func PatternMemory(pattern []byte) int64 {
	stars := bytes.Count(pattern, []byte("*"))
	if stars == 0 || stars == 1 && (pattern[0] == '*' || pattern[len(pattern)-1] == '*') {
		return 0
	}
	const part, entry = 16, 3 * 24 // The list of entries is copied when it grows.
	return int64(len(pattern)+(stars+1)*part)*5/4 + entry
}

// Grow makes capacity for n patterns in all.
func (p *Patterns) Grow(n int) { p.texts.grow(n) }

// Add adds a pattern. It must not be called while p is in use.
func (p *Patterns) Add(pattern string) {
	first := strings.IndexByte(pattern, '*')
	switch {
	case first < 0:
		p.texts.add(exactText, pattern)
	case strings.Trim(pattern, "*") == "":
		p.any = true
	case first == len(pattern)-1:
		p.texts.add(prefixText, pattern[:first])
		p.prefixes = withLength(p.prefixes, first)
	case strings.LastIndexByte(pattern, '*') == 0:
		p.texts.add(suffixText, pattern[1:])
		p.suffixes = withLength(p.suffixes, len(pattern)-1)
	default:
		p.others = append(p.others, strings.Split(pattern, "*"))
	}
}

func withLength(lengths []int, n int) []int {
	if slices.Contains(lengths, n) {
		return lengths
	}
	return append(lengths, n)
}

// Match reports whether one of the patterns matches s. If s is a pattern itself, it reports whether one of them matches all that s does.
func (p *Patterns) Match(s string) bool {
	if p.any || p.texts.has(exactText, s) {
		return true
	}
	for _, n := range p.prefixes {
		if n <= len(s) && p.texts.has(prefixText, s[:n]) {
			return true
		}
	}
	for _, n := range p.suffixes {
		if n <= len(s) && p.texts.has(suffixText, s[len(s)-n:]) {
			return true
		}
	}
	return slices.ContainsFunc(p.others, func(parts []string) bool { return matches(parts, s) })
}

// matches reports whether s consists of the parts with anything between them.
func matches(parts []string, s string) bool {
	rest, ok := strings.CutPrefix(s, parts[0])
	if !ok {
		return false
	}
	last := len(parts) - 1
	for _, part := range parts[1:last] {
		_, after, found := strings.Cut(rest, part) // the first occurrence leaves the most for the others
		if !found {
			return false
		}
		rest = after
	}
	return strings.HasSuffix(rest, parts[last])
}
