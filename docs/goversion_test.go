package docs_test

import (
	"regexp"
	"testing"
)

func TestModulesAndPagesStateTheSameMinimumGoVersion(t *testing.T) {
	directive := regexp.MustCompile(`(?m)^go (\S+)$`)
	sentence := regexp.MustCompile(`Go (1\.[\d.]+) (?:or later|及以上)`)
	want := directive.FindStringSubmatch(read(t, "../go.mod"))[1]
	for file, pattern := range map[string]*regexp.Regexp{
		"../certs/acme/pebble/program/go.mod": directive,
		"../deploy/validate/go.mod":           directive,
		"../CONTRIBUTING.md":                  sentence,
		"../README.md":                        sentence,
		"../README.zh-CN.md":                  sentence,
		"start/install.md":                    sentence,
	} {
		matches := pattern.FindAllStringSubmatch(read(t, file), -1)
		if len(matches) == 0 {
			t.Errorf("%s does not state the minimum version of Go", file)
		}
		for _, match := range matches {
			if got := match[1]; got != want {
				t.Errorf("%s requires Go %s, but go.mod requires %s", file, got, want)
			}
		}
	}
}

func TestModulesAndTheInstallPageNameTheSameToolchain(t *testing.T) {
	directive := regexp.MustCompile(`(?m)^toolchain go(\S+)$`)
	want := directive.FindStringSubmatch(read(t, "../go.mod"))[1]
	for file, pattern := range map[string]*regexp.Regexp{
		"../certs/acme/pebble/program/go.mod": directive,
		"../deploy/release/go.mod":            directive,
		"../deploy/validate/go.mod":           directive,
		"start/install.md":                    regexp.MustCompile(`downloads Go (\S+)`),
	} {
		if match := pattern.FindStringSubmatch(read(t, file)); match == nil || match[1] != want {
			t.Errorf("%s names the toolchain %q, but go.mod names %s", file, match, want)
		}
	}
}
