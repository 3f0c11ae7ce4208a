package configs

import (
	"os"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestGeneratedFilesAreUpToDate(t *testing.T) {
	for file, want := range map[string]string{
		"mqedge.schema.json": string(Schema()), "../docs/reference/keys.md": string(Markdown()),
	} {
		if *update {
			must.Succeed(t, os.WriteFile(file, []byte(want), 0o644))
		}
		got, err := os.ReadFile(file)
		must.Succeed(t, err)
		if string(got) != want {
			t.Errorf("%s is not up to date: run go generate ./configs", file)
		}
	}
}

func TestThePageOfKeysHasOneRowForEveryKey(t *testing.T) {
	page := string(Markdown())
	for _, k := range Keys().All() {
		if rows := strings.Count(page, "\n| `"+k.Path+"` |"); rows != 1 {
			t.Errorf("%s has %d rows: name it in one table of keys.md.tmpl", k.Path, rows)
		}
	}
}

func TestARowHasAShortValueAndNoEmptyDefault(t *testing.T) {
	page := string(Markdown())
	for path, want := range map[string]string{
		"state_file":                        "path | ",
		"admin.bind":                        "host:port | `127.0.0.1:9901`",
		"listeners.NAME.bind":               "one or more host:port | required",
		"listeners.NAME.allow":              "list of addresses or ranges | ",
		"listeners.NAME.request_headers":    "map of names to strings | ",
		"listeners.NAME.redirect":           "https | ",
		"listeners.NAME.routes[].sni":       "one or more host names | ",
		"listeners.NAME.routes[].share":     "0% to 100% | `100%`",
		"listeners.NAME.tls":                "section | off",
		"listeners.NAME.tls.max_version":    "1.0, 1.1, 1.2 or 1.3 | ",
		"listeners.NAME.max_connections":    "whole number, at least 0 | `0`",
		"upstreams.NAME.endpoints[].weight": "1 to 65535 | `1`",
		"upstreams.NAME.dns.type":           "a or srv | `a`",
	} {
		if start := "\n| `" + path + "` | " + want + " |"; !strings.Contains(page, start) {
			t.Errorf("no row begins with %s", start)
		}
	}
}

func TestACellIsEscapedOnlyOutsideOfCode(t *testing.T) {
	if got, want := cell("* and `[a*|b]` or [c]"), "\\* and `[a*\\|b]` or \\[c]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
