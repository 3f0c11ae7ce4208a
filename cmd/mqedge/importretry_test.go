package main

import "testing"

func TestEveryRepeatedImportReplacesTheOperatorsFile(t *testing.T) {
	const want = "> mqedge.yaml.importing && mv mqedge.yaml.importing mqedge.yaml"
	for _, output := range []string{"mqedge.yaml", "mqedge.yaml.importing"} {
		if got := replaceOnSuccess(output); got != want {
			t.Errorf("an import that writes to %s advises %q, want %q", output, got, want)
		}
	}
}
