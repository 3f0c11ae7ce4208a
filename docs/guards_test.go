package docs_test

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEveryGuardNamesATestThatExists(t *testing.T) {
	_, section, _ := strings.Cut(read(t, "internals/design.md"), "\n## Guards\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, table, _ := strings.Cut(section, "---|\n")
	tests, testName := testNames(t), regexp.MustCompile("`(Test\\w+)`")
	guards := 0
	for row := range strings.Lines(table) {
		isGuard := strings.HasPrefix(row, "| ") && !strings.HasPrefix(row, "| **")
		if !isGuard {
			continue
		}
		guards++
		named := testName.FindAllStringSubmatch(row, -1)
		if len(named) == 0 {
			t.Errorf("this row names no test: %s", row)
		}
		for _, m := range named {
			if !tests[m[1]] {
				t.Errorf("there is no test %s", m[1])
			}
		}
	}
	if guards < 20 {
		t.Errorf("found only %d guards", guards)
	}
}

// testNames returns the tests of all packages, for all systems.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names, declaration := make(map[string]bool), regexp.MustCompile(`\nfunc (Test\w+)\(`)
	must.Succeed(t, filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case path == "../.git" && d.IsDir():
			return fs.SkipDir
		case strings.HasSuffix(path, "_test.go"):
			for _, m := range declaration.FindAllStringSubmatch(read(t, path), -1) {
				names[m[1]] = true
			}
		}
		return nil
	}))
	return names
}
