package docs_test

import (
	"regexp"
	"testing"
)

func TestModulesAndPagesStateTheSameMinimumGoVersion(t *testing.T) {
	directive := regexp.MustCompile(`(?m)^go (\S+)$`)
	sentence := regexp.MustCompile(`Go (1\.[\d.]+) (?:or later|及以上)`)
	wantVersionOfGoMod(t, directive, map[string]*regexp.Regexp{
		"../certs/acme/pebble/program/go.mod": directive,
		"../deploy/validate/go.mod":           directive,
		"../CONTRIBUTING.md":                  sentence,
		"../README.md":                        sentence,
		"../README.zh-CN.md":                  sentence,
		"start/install.md":                    sentence,
	})
}

func TestModulesAndTheInstallPageNameTheSameToolchain(t *testing.T) {
	directive := regexp.MustCompile(`(?m)^toolchain go(\S+)$`)
	wantVersionOfGoMod(t, directive, map[string]*regexp.Regexp{
		"../certs/acme/pebble/program/go.mod": directive,
		"../deploy/release/go.mod":            directive,
		"../deploy/validate/go.mod":           directive,
		"start/install.md":                    regexp.MustCompile(`downloads Go (\S+)`),
	})
}

// wantVersionOfGoMod checks that each file states the same Go version as the directive in the root go.mod. Each pattern captures a version.
func wantVersionOfGoMod(t *testing.T, directive *regexp.Regexp, patternByFile map[string]*regexp.Regexp) {
	t.Helper()
	want := directive.FindStringSubmatch(read(t, "../go.mod"))[1]
	for file, pattern := range patternByFile {
		matches := pattern.FindAllStringSubmatch(read(t, file), -1)
		if len(matches) == 0 {
			t.Errorf("%s does not state the Go version: nothing matches %s", file, pattern)
		}
		for _, match := range matches {
			if got := match[1]; got != want {
				t.Errorf("%s states Go %s, but go.mod states %s", file, got, want)
			}
		}
	}
}
