package main

import (
	"runtime/debug"
	"testing"
)

func TestVersionOfASourceArchive(t *testing.T) {
	for text, want := range map[string]string{
		"$Format:%H$": "", // in a checkout
		"v1.2.3 0123456789abcdef0123456789abcdef01234567":            "1.2.3",
		"v1.2.3-4-g0123456 0123456789abcdef0123456789abcdef01234567": "1.2.3-4-g0123456",
		"%(describe) 0123456789abcdef0123456789abcdef01234567":       "devel-0123456789ab",
		" 0123456789abcdef0123456789abcdef01234567":                  "devel-0123456789ab",
	} {
		if got := archived(text); got != want {
			t.Errorf("archived(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestVersionThatTheGoToolRecorded(t *testing.T) {
	revision := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"}}
	for _, test := range []struct {
		name, version string
		settings      []debug.BuildSetting
		want          string
	}{
		{"go install of a tag", "v1.2.3", nil, "1.2.3"},
		{"go install of a candidate", "v1.2.3-rc.1", nil, "1.2.3-rc.1"},
		{"go install of a commit", "v0.0.0-20261223100000-0123456789ab", nil, "devel-0123456789ab"},
		{"go build", "v1.2.4-0.20261223100000-0123456789ab+dirty", revision, "devel-0123456789ab"},
		{"go build of a changed tag", "v1.2.3+dirty", revision, "devel-0123456789ab"},
		{"go run", "(devel)", revision, "devel-0123456789ab"},
		{"go test", "", nil, "devel"},
	} {
		if got := built(&debug.BuildInfo{Main: debug.Module{Version: test.version}, Settings: test.settings}); got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}
