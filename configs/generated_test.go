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

func TestACellIsEscapedOnlyOutsideOfCode(t *testing.T) {
	if got, want := cell("* and `[a*|b]` or [c]"), "\\* and `[a*\\|b]` or \\[c]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
