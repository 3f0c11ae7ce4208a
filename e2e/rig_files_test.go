package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func mustRead(t testing.TB, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(file)
	must.Succeed(t, err)
	return text
}

func mustWrite(t testing.TB, file string, text []byte) {
	t.Helper()
	must.Succeed(t, os.WriteFile(file, text, 0o644))
}

// writeProgram replaces an executable file atomically, as package managers do.
//
// No other test may fork while the file is open for writing. The child would keep it open until it executes its own program, and
// meanwhile this one could not be started: "text file busy" (https://go.dev/issue/22315).
func writeProgram(t testing.TB, file string, content []byte) {
	t.Helper()
	syscall.ForkLock.RLock()
	err := os.WriteFile(file+".new", content, 0o755)
	syscall.ForkLock.RUnlock()
	must.Succeed(t, err)
	must.Succeed(t, os.Rename(file+".new", file))
}

// awaitText waits until a file is not empty, and returns its text.
func awaitText(t testing.TB, file string) string {
	t.Helper()
	var text []byte
	eventually(t, func() string {
		var err error
		if text, err = os.ReadFile(file); err != nil || len(text) == 0 {
			return fmt.Sprintf("%s is empty (%v)", file, err)
		}
		return ""
	})
	return string(text)
}

// example returns a file of configs/examples with replacements.
func example(t testing.TB, name string, replacements map[string]string) string {
	t.Helper()
	text, err := os.ReadFile("../configs/examples/" + name)
	must.Succeed(t, err)
	config := replaceAll(t, withoutComments(string(text)), replacements)
	if left := regexp.MustCompile(`10\.0\.0\.\d+:|example\.com|/var/`).FindString(config); left != "" {
		t.Fatalf("%s has %s, which the test does not replace", name, left)
	}
	return config
}

// replaceAll replaces parts of a text, each of which must exist.
func replaceAll(t testing.TB, text string, replacements map[string]string) string {
	t.Helper()
	for from, to := range replacements {
		if !strings.Contains(text, from) {
			t.Fatalf("%q is missing in:\n%s", from, text)
		}
		text = strings.ReplaceAll(text, from, to)
	}
	return text
}

func withoutComments(text string) string {
	return regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(text, "")
}
