package main

import (
	"os"
	"strings"
	"testing"
)

// withGoVersion returns the beginning of a shell command whose go command reports a version. For everything else it is the real one.
func withGoVersion(t *testing.T, version string) string {
	t.Helper()
	dir := t.TempDir()
	script := "#!/bin/sh\nif [ \"$*\" = 'env GOVERSION' ]; then echo " + version + "; exit; fi\nexec '" + shell(t, "type -P go") + "' \"$@\"\n"
	must(t, os.WriteFile(dir+"/go", []byte(script), 0o755))
	return `PATH="` + dir + `:$PATH" `
}

func TestMakeBuildWarnsOfAnAffectedGoInOneLine(t *testing.T) {
	enterTinySource(t)
	for version, want := range map[string]int{"go1.26.8": 1, "go1.27.3": 0} {
		out := shell(t, withGoVersion(t, version)+"make build STATIC=1")
		if got := strings.Count(out, "GO-2026-6617"); got != want {
			t.Errorf("with %s, make build warns %d times, want %d:\n%s", version, got, want, out)
		}
	}
}

func TestMakeReleaseRefusesAnAffectedGoAndKeepsThePreviousRelease(t *testing.T) {
	enterTinySource(t)
	shell(t, "mkdir dist; touch dist/previous; echo toolchain go1.27.3 >>go.mod")
	shell(t, "! "+withGoVersion(t, "go1.27.1")+`make release VERSION=1.2.3 BASE_DIR="/tmp/Ann's base"`,
		"Nothing was packaged", `GOTOOLCHAIN=go1.27.3 make release VERSION=1.2.3 BASE_DIR='/tmp/Ann'\''s base'`)
	shell(t, "test -e dist/previous")
}
