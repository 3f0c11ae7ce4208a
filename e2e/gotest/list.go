package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// writeList writes a line with the package and the name of each test. Neither has spaces, because go test replaces those in names.
func writeList(file string, tests []testID) error {
	var text []byte
	for _, id := range tests {
		text = fmt.Appendln(text, id)
	}
	return os.WriteFile(file, text, 0o644)
}

func readList(file string) ([]testID, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var tests []testID
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) != 2 {
			return nil, fmt.Errorf("%s: %q is not a package and a test", file, line)
		}
		tests = append(tests, testID{fields[0], fields[1]})
	}
	return tests, nil
}

// selecting returns the arguments with which go test runs these tests, but not the other subtests of their parents.
func selecting(tests []testID) []string {
	var patterns, packages []string
	for _, id := range tests {
		// go test splits the pattern at each | and then at each /, and matches each part with one level of a name.
		levels := strings.ReplaceAll(regexp.QuoteMeta(id.name), "/", "$/^")
		patterns = append(patterns, "^"+levels+"$")
		if !slices.Contains(packages, id.pkg) {
			packages = append(packages, id.pkg)
		}
	}
	return append([]string{"-run", strings.Join(patterns, "|")}, packages...)
}
