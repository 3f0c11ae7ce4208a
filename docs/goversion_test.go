package docs_test

import (
	"regexp"
	"testing"
)

func TestModulesAndPagesStateTheSameMinimumGoVersion(t *testing.T) {
	directive := regexp.MustCompile(`(?m)^go (\S+)$`)
	sentence := regexp.MustCompile(`Go (1\.[\d.]+) (?:or later|及以上)`)
	want := directive.FindStringSubmatch(read(t, "../go.mod"))[1]
	for _, statement := range []struct {
		file    string
		pattern *regexp.Regexp // It captures the version.
	}{
		{"../certs/acme/pebble/program/go.mod", directive},
		{"../deploy/release/go.mod", directive},
		{"../deploy/validate/go.mod", directive},
		{"../CONTRIBUTING.md", sentence},
		{"../README.md", sentence},
		{"../README.zh-CN.md", sentence},
		{"start/install.md", sentence},
		{"start/install.md", regexp.MustCompile(`downloads? (?:Go |go)(1\.[\d.]*\d)`)},
	} {
		matches := statement.pattern.FindAllStringSubmatch(read(t, statement.file), -1)
		if len(matches) == 0 {
			t.Errorf("%s does not state the Go version: nothing matches %s", statement.file, statement.pattern)
		}
		for _, match := range matches {
			if got := match[1]; got != want {
				t.Errorf("%s states Go %s, but go.mod states %s", statement.file, got, want)
			}
		}
	}
}
