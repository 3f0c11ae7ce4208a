package route

import (
	"slices"
	"strings"
)

// Patterns matches texts. "*" in a pattern stands for any number of characters. The zero value matches nothing.
//
// Exact names, and those with one "*" at an end, are found without comparing each, because lists can be long.
type Patterns struct {
	any                bool // "*" is one of them
	exact              map[string]bool
	prefixes, suffixes affixes
	others             [][]string // the parts between the "*"
}

// affixes are the ends of patterns, and their different lengths.
type affixes struct {
	texts   map[string]bool
	lengths []int
}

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

// Add adds a pattern. It must not be called while p is in use.
func (p *Patterns) Add(pattern string) {
	first := strings.IndexByte(pattern, '*')
	switch {
	case first < 0:
		if p.exact == nil {
			p.exact = make(map[string]bool)
		}
		p.exact[pattern] = true
	case strings.Trim(pattern, "*") == "":
		p.any = true
	case first == len(pattern)-1:
		p.prefixes.add(pattern[:first])
	case strings.LastIndexByte(pattern, '*') == 0:
		p.suffixes.add(pattern[1:])
	default:
		p.others = append(p.others, strings.Split(pattern, "*"))
	}
}

func (a *affixes) add(text string) {
	if a.texts == nil {
		a.texts = make(map[string]bool)
	}
	a.texts[text] = true
	if !slices.Contains(a.lengths, len(text)) {
		a.lengths = append(a.lengths, len(text))
	}
}

// Match reports whether one of the patterns matches s. If s is a pattern itself, it reports whether one of them matches all that s does.
func (p *Patterns) Match(s string) bool {
	if p.any || p.exact[s] {
		return true
	}
	for _, n := range p.prefixes.lengths {
		if n <= len(s) && p.prefixes.texts[s[:n]] {
			return true
		}
	}
	for _, n := range p.suffixes.lengths {
		if n <= len(s) && p.suffixes.texts[s[len(s)-n:]] {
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
