package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAFileInPlaceOfACommandIsQuotedInTheSuggestion(t *testing.T) {
	file := filepath.Join(t.TempDir(), "edge (1).conf")
	for content, command := range map[string]string{"listeners: {}\n": "mqedge check", "worker_processes 1;\nevents {\n}\n": "mqedge import nginx"} {
		must.Succeed(t, os.WriteFile(file, []byte(content), 0o600))
		err := noCommand(new(cobra.Command), []string{file})
		if want := command + " '" + file + "'"; err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("error = %v, want it to end with %s", err, want)
		}
	}
}

func TestAConfigurationInPlaceOfItsFlagIsQuotedInTheSuggestion(t *testing.T) {
	err := takes(0, 0)(newReload(), []string{"my edge.yaml"})
	if want := "-c 'my edge.yaml'"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("error = %v, want it to end with %s", err, want)
	}
}
