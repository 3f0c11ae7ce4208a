package configs

import (
	"os"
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
