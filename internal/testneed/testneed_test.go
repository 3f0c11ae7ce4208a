package testneed

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/must"
)

// recorder is a test that records how it would have ended.
type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Name() string          { return "TestExample" }
func (r *recorder) Fatalf(string, ...any) { r.outcome += "failed" }
func (r *recorder) Skip(...any)           { r.outcome += "skipped" }

func TestAMissingProgramFailsInCIUnlessItIsKnownToBeMissing(t *testing.T) {
	const line = "NOT TESTED: TestExample: no-such-program is not installed: see `make tools`\n"
	for _, test := range []struct{ ci, without, outcome, report string }{
		{"", "", "skipped", line},
		{"true", "", "failed", ""},
		{"true", "docker", "failed", ""},
		{"true", "docker,no-such-program", "skipped", line},
	} {
		file := filepath.Join(t.TempDir(), "report")
		t.Setenv("CI", test.ci)
		t.Setenv("MQEDGE_TEST_WITHOUT", test.without)
		t.Setenv("MQEDGE_TEST_REPORT", file)
		r := &recorder{TB: t}
		Program(r, "no-such-program")
		if report, _ := os.ReadFile(file); r.outcome != test.outcome || string(report) != test.report {
			t.Errorf("%+v: the test %s, and the report is %q", test, r.outcome, report)
		}
	}
}

func TestAProgramIsFoundByAnotherName(t *testing.T) {
	r := &recorder{TB: t}
	if path := Program(r, "no-such-program", os.Args[0]); path == "" || r.outcome != "" {
		t.Errorf("path %q, outcome %q", path, r.outcome)
	}
}

func TestNoOtherPackageSkipsTests(t *testing.T) {
	skips := regexp.MustCompile(`\b(t|b|f|tb)\.Skip(f|Now)?\(`)
	root := os.DirFS("../..")
	must.Succeed(t, fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (path == "internal/testneed" || path != "." && strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go"):
			return nil
		}
		text, err := fs.ReadFile(root, path)
		if skips.Match(text) {
			t.Errorf("%s skips a test: use package testneed, so that CI notices it", path)
		}
		return err
	}))
}
