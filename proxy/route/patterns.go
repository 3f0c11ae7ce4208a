package route

import (
	"bytes"
	"slices"
	"strings"
)

// Patterns matches strings, such as client ids, against a list of patterns in which "*" stands for any number of characters. The zero value
// matches nothing.
//
// Lists can be long, so exact names, and patterns with one "*" at an end, are looked up in a hash set.
type Patterns struct {
	matchesAll                   bool       // one pattern is just "*"
	texts                        hashes     // exact names, prefixes and suffixes
	prefixLengths, suffixLengths []int      // the distinct lengths of the prefixes and suffixes in texts
	others                       [][]string // all other patterns, each split at "*"
}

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

// PathPatterns converts HTTP paths to patterns. A path without "*" is a directory: /mqtt matches /mqtt and /mqtt/x, but not /mqttx.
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

// PatternMemory returns the bytes that a pattern needs in addition to [MemoryFor]. That is 0 for an exact name, a prefix or a suffix.
func PatternMemory(pattern []byte) int64 {
	stars := bytes.Count(pattern, []byte("*"))
	if stars == 0 || stars == 1 && (pattern[0] == '*' || pattern[len(pattern)-1] == '*') {
		return 0
	}
	// In bytes: each part between the stars needs a string header. The pattern's entry in Patterns.others needs a slice header, which is
	// counted three times because growing copies the list.
	const part, entry = 16, 3 * 24
	return int64(len(pattern)+(stars+1)*part)*5/4 + entry
}

// Grow preallocates space for a total of n patterns.
func (p *Patterns) Grow(n int) { p.texts.grow(n) }

// Add adds a pattern. It must not be called while p is in use.
func (p *Patterns) Add(pattern string) {
	first := strings.IndexByte(pattern, '*')
	switch {
	case first < 0:
		p.texts.add(exactText, pattern)
	case strings.Trim(pattern, "*") == "":
		p.matchesAll = true
	case first == len(pattern)-1:
		p.texts.add(prefixText, pattern[:first])
		p.prefixLengths = withLength(p.prefixLengths, first)
	case strings.LastIndexByte(pattern, '*') == 0:
		p.texts.add(suffixText, pattern[1:])
		p.suffixLengths = withLength(p.suffixLengths, len(pattern)-1)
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

// Match reports whether one of the patterns matches s. s may be a pattern itself, such as "gw-1*": the result then says whether one of the
// patterns, such as "gw-*", matches everything that s does.
func (p *Patterns) Match(s string) bool {
	if p.matchesAll || p.texts.has(exactText, s) {
		return true
	}
	for _, n := range p.prefixLengths {
		if n <= len(s) && p.texts.has(prefixText, s[:n]) {
			return true
		}
	}
	for _, n := range p.suffixLengths {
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
		_, after, found := strings.Cut(rest, part) // The first occurrence leaves the longest rest, so no backtracking is needed.
		if !found {
			return false
		}
		rest = after
	}
	return strings.HasSuffix(rest, parts[last])
}
