package testselect

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// sampleVariable makes this test program run the sample tests instead of its own tests. Its value is the argument slow for [Of].
const sampleVariable = "MQEDGE_TEST_SELECT_SAMPLE"

func TestMain(m *testing.M) {
	if slow := os.Getenv(sampleVariable); slow != "" {
		Of(samplePackage{}, slow).Run()
		return
	}
	m.Run()
}

// samplePackage has a test of each kind. Each of its tests has the subtest "part".
type samplePackage struct{}

func (samplePackage) Run() int {
	var tests []testing.InternalTest
	for _, name := range []string{"TestQuick", "TestSlow", "TestLong", "TestCompat", "TestDocker", "TestLibcrypto"} {
		tests = append(tests, testing.InternalTest{Name: name, F: func(t *testing.T) {
			t.Run("part", func(*testing.T) {})
		}})
	}
	testing.Main(regexp.MatchString, tests, nil, nil) // It ends the process.
	return 0
}

// runSample returns the names of the sample's tests that have run, without "Test". A name has a "-" at its end if its subtest has not run.
func runSample(t *testing.T, slow, long string, args ...string) string {
	t.Helper()
	sample := exec.Command(must.Value(os.Executable())(t), append(args, "-test.v")...)
	sample.Env = append(os.Environ(), sampleVariable+"="+slow, "MQEDGE_TEST_LONG="+long)
	output := string(must.Value(sample.CombinedOutput())(t))
	if strings.Contains(output, "SKIP") {
		t.Errorf("a test that was not asked for is reported as skipped:\n%s", output)
	}
	var names []string
	for _, match := range regexp.MustCompile(`(?m)^--- PASS: Test(\w+) `).FindAllStringSubmatch(output, -1) {
		name := match[1]
		if !strings.Contains(output, name+"/part") {
			name += "-"
		}
		names = append(names, name)
	}
	return strings.Join(names, " ")
}

func TestTheCommandLineAndTheEnvironmentSelectTheTests(t *testing.T) {
	for _, test := range []struct{ long, args, want string }{
		{"", "", "Quick Slow"},
		{"", "-test.short", "Quick"},
		{"1", "", "Quick Slow Long Compat"},
		{"1", "-test.short", "Quick"},
		{"", "-test.run=.", "Quick Slow Long Compat Docker Libcrypto"},
		{"", "-test.run=Docker", "Docker"},
		{"", "-test.run=. -test.short", "Quick"},
		{"", "-test.skip=Quick", "Slow"},
		{"", "-test.skip=Quick|Long/part|Slow/part", "Slow-"},
		{"", "-test.run=Long|Compat -test.skip=Compat", "Long"},
	} {
		if got := runSample(t, "TestSlow", test.long, strings.Fields(test.args)...); got != test.want {
			t.Errorf("MQEDGE_TEST_LONG=%s go test %s runs %q, want %q", test.long, test.args, got, test.want)
		}
	}
}

func TestASlowPackageRunsNothingWithShort(t *testing.T) {
	if got := runSample(t, WholePackage, "", "-test.short"); got != "" {
		t.Errorf("go test -short runs %q", got)
	}
	if got := runSample(t, WholePackage, ""); got != "Quick Slow" {
		t.Errorf("go test runs %q", got)
	}
}

// Without a selection in its TestMain, a package would run a new long scenario in every `go test ./...`, and nobody would notice.
func TestEveryPackageWithTestsOnRequestSelectsItsTests(t *testing.T) {
	onRequest := regexp.MustCompile(`(?m)^func (` + strings.Join(slices.Concat(longTests, specialTests), "|") + `)`)
	needsSelection, hasSelection := make(map[string]bool), make(map[string]bool)
	root := os.DirFS("../../..")
	must.Succeed(t, fs.WalkDir(root, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && file != "." && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case !strings.HasSuffix(file, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(root, file)
		isAskedForByItsTag := strings.HasPrefix(string(text), "//go:build libcrypto")
		if onRequest.Match(text) && !isAskedForByItsTag {
			needsSelection[path.Dir(file)] = true
		}
		if strings.Contains(string(text), "testselect.Of(") {
			hasSelection[path.Dir(file)] = true
		}
		return err
	}))
	if !needsSelection["e2e"] {
		t.Error("the search has not found the long scenarios of e2e")
	}
	for dir := range needsSelection {
		if !hasSelection[dir] {
			t.Errorf("%s has tests that must run only on request: pass its tests to testselect.Of in its TestMain", dir)
		}
	}
}
