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
		return [][]string{l.words[2:]}
	}
	_, words := cutCondition(l.words)
	start := 0
	for i, word := range words {
		switch {
		case strings.TrimLeft(word, "!") == "{":
			start = i + 1
		case word == "}" && start > 0 && start < i:
			tests, start = append(tests, words[start:i]), 0
		}
	}
	return tests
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
		expressions = append(expressions, args[min(2, len(args)):]...) // Published files have a space after the comma.
	case l.isRule():
		for i, word := range args {
			if action, _, _ := strings.Cut(word, "("); action == "set-var" || action == "set-src" || strings.HasPrefix(action, "track-sc") {
				expressions = append(expressions, at(args, i+1))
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
