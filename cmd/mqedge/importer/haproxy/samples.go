package haproxy

import (
	"regexp"
	"slices"
	"strings"
)

var (
	arguments = regexp.MustCompile(`\([^)]*\)`)
	formatted = regexp.MustCompile(`%(?:\{[^}]*\})?\[([^\]]*)\]`)
)

// tests returns the tests that are written in a line, as an ACL or between braces. Each begins with its sample.
func (l *line) tests() (tests [][]string) {
	if l.begins("acl") && len(l.words) > 2 {
		return [][]string{joinSample(l.words[2:])}
	}
	_, words := cutCondition(l.words)
	start := 0
	for i, word := range words {
		switch {
		case strings.TrimLeft(word, "!") == "{":
			start = i + 1
		case word == "}" && start > 0 && start < i:
			tests, start = append(tests, joinSample(words[start:i])), 0
		}
	}
	return tests
}

// joinSample returns the words of a test with its sample as one word. HAProxy allows blanks after the comma before a converter.
func joinSample(words []string) []string {
	for len(words) > 1 && strings.HasSuffix(words[0], ",") {
		words = append([]string{words[0] + words[1]}, words[2:]...)
	}
	return words
}

// hashedExpression returns the expression of a line with stick or balance hash, without blanks. HAProxy takes each further word for a
// converter, with or without a comma.
func (l *line) hashedExpression() string {
	words, _ := cutCondition(l.from(2))
	var parts []string
	for _, word := range words {
		if word == "table" {
			break
		}
		if part := strings.Trim(word, ","); part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ",")
}

// samples returns the names of the fetches and converters that a line evaluates to decide about a client or to describe it to a server.
// Names of files, patterns, descriptions and log formats are not among them.
func (l *line) samples() (names []string) {
	var expressions []string
	for _, test := range l.tests() {
		expressions = append(expressions, test[0])
	}
	switch args, _ := cutCondition(l.words); {
	case l.begins("stick"), l.begins("balance", "hash"):
		expressions = append(expressions, l.hashedExpression())
	case l.isRule():
		for i, word := range args {
			if action, _, _ := strings.Cut(word, "("); action == "set-var" || action == "set-src" || strings.HasPrefix(action, "track-sc") {
				expressions = append(expressions, wordAt(args, i+1))
			}
			for _, m := range formatted.FindAllStringSubmatch(word, -1) {
				expressions = append(expressions, m[1])
			}
		}
	}
	for _, expression := range expressions {
		names = append(names, strings.Split(arguments.ReplaceAllString(expression, ""), ",")...)
	}
	return names
}

// evaluates reports whether a section or its defaults use one of these fetches or converters.
func (s *section) evaluates(names ...string) bool {
	if s.samples == nil { // Thousands of frontends may lead to one backend.
		s.samples = map[string]bool{}
		for _, l := range s.lines {
			for _, name := range l.samples() {
				s.samples[name] = true
			}
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return s.samples[name] }) || s.defaults != nil && s.defaults.evaluates(names...)
}
