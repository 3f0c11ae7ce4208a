package main

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/configs"
)

func TestAllHelpFitsIn80Columns(t *testing.T) {
	for todo := []*cobra.Command{newRoot()}; len(todo) > 0; todo = append(todo[1:], todo[0].Commands()...) {
		got := help(todo[0], 80)
		checkWidth(t, todo[0].CommandPath(), got)
		if !slices.Equal(strings.Fields(got), strings.Fields(help(todo[0], 1000))) {
			t.Errorf("words have changed:\n%s", got)
		}
	}
}

func TestHelpAndManualPagesShowFlagsAsTheyAreWritten(t *testing.T) {
	for todo := []*cobra.Command{newRoot()}; len(todo) > 0; todo = append(todo[1:], todo[0].Commands()...) {
		text := manPage(todo[0], time.Time{}) + help(todo[0], 80)
		if strings.Contains(text, "true|false") || strings.Contains(text, "[=all]") {
			t.Errorf("%s:\n%s", todo[0].CommandPath(), text)
		}
	}
	if got := help(newImportNginx(), 80); !strings.Contains(got, " --accept-looser[=FILE:LINE]  ") {
		t.Errorf("the optional value is not shown:\n%s", got)
	}
}

func TestEveryKeyIsExplainedIn80Columns(t *testing.T) {
	for todo := []configs.Key{configs.Keys()}; len(todo) > 0; todo = append(todo[1:], todo[0].Keys...) {
		checkWidth(t, todo[0].Path, explain(todo[0], 80))
	}
}

func checkWidth(t *testing.T, name, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if utf8.RuneCountInString(line) > 80 {
			t.Errorf("%s: too wide: %s", name, line)
		}
	}
}
