package testneed

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// recorder is a test that records how it would have ended.
type recorder struct {
	testing.TB
	outcome string
	message string // That of a skipped test.
}

func (r *recorder) Fatalf(string, ...any) { r.outcome += "failed" }

func (r *recorder) Skip(args ...any) {
	r.outcome += "skipped"
	r.message = fmt.Sprint(args...)
}

// onHost sets the variables that control the package, whatever the run of these tests has set.
func onHost(t *testing.T, ci, without string) {
	t.Setenv("CI", ci)
	t.Setenv("MQEDGE_TEST_WITHOUT", without)
}

func present() error { return nil }

func TestAMissingProgramFailsInCIUnlessItIsSwitchedOff(t *testing.T) {
	for _, test := range []struct{ ci, without, outcome, message string }{
		{"", "", "skipped", "NOT TESTED: no-such-program: not installed, see `make tools`"},
		{"true", "", "failed", ""},
		{"true", "docker", "failed", ""},
		{"true", "docker,no-such-program", "skipped", "NOT TESTED: no-such-program: switched off by MQEDGE_TEST_WITHOUT"},
	} {
		onHost(t, test.ci, test.without)
		r := &recorder{TB: t}
		Program(r, "no-such-program")
		if r.outcome != test.outcome || r.message != test.message {
			t.Errorf("%+v: the test %s with the message %q", test, r.outcome, r.message)
		}
	}
}

func TestANeedThatIsSwitchedOffIsNotEvenChecked(t *testing.T) {
	for _, without := range []string{"docker", "nginx,docker", "all"} {
		onHost(t, "true", without)
		r := &recorder{TB: t}
		Feature(r, "docker", func() error {
			t.Errorf("without %s, the need was checked", without)
			return nil
		})
		if r.outcome != "skipped" {
			t.Errorf("without %s, the outcome is %q", without, r.outcome)
		}
	}
}

func TestAProgramIsFoundByAnotherName(t *testing.T) {
	onHost(t, "", "")
	r := &recorder{TB: t}
	if path := Program(r, "no-such-program", os.Args[0]); path == "" || r.outcome != "" {
		t.Errorf("path %q, outcome %q", path, r.outcome)
	}
}

func TestAProgramInAnUnusableVersionCountsAsMissing(t *testing.T) {
	onHost(t, "", "")
	for _, test := range []struct{ name, version, outcome string }{
		{"openssl", "OpenSSL 3.0.17 1 Jul 2025", ""},
		{"openssl", "OpenSSL 1.1.1w 11 Sep 2023", "skipped"},
		{"openssl", "LibreSSL 3.3.6", "skipped"},
		{"curl", "Features: HSTS HTTP2 IPv6", ""},
		{"curl", "Features: HSTS IPv6", "skipped"},
		{"nginx", "configure arguments: --with-stream --with-stream_ssl_module", ""},
	} {
		dir := t.TempDir()
		script := "#!/bin/sh\necho " + test.version + "\n"
		must.Succeed(t, os.WriteFile(filepath.Join(dir, test.name), []byte(script), 0o755))
		t.Setenv("PATH", dir)
		r := &recorder{TB: t}
		Program(r, test.name)
		if r.outcome != test.outcome {
			t.Errorf("%+v: the outcome is %q", test, r.outcome)
		}
	}
}

func TestANewNeedAfterTheStartOfAProgramFailsOnEveryHost(t *testing.T) {
	onHost(t, "", "")
	wantOutcome := func(t *testing.T, need, want string) {
		t.Helper()
		r := &recorder{TB: t}
		Feature(r, need, present)
		if r.outcome != want {
			t.Errorf("the outcome for %s is %q, want %q", need, r.outcome, want)
		}
	}
	wantOutcome(t, "nginx", "")
	Started(t)
	wantOutcome(t, "nginx", "")
	wantOutcome(t, "haproxy", "failed")
	t.Run("a subtest has a beginning of its own", func(t *testing.T) {
		wantOutcome(t, "curl", "")
		Started(t)
		wantOutcome(t, "nginx", "")
		wantOutcome(t, "haproxy", "failed")
	})
}

func TestNoOtherPackageSkipsTests(t *testing.T) {
	skips := regexp.MustCompile(`\b(t|b|f|tb)\.Skip(f|Now)?\(`)
	root := os.DirFS("../../..")
	must.Succeed(t, fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (path == "internal/test/testneed" || path != "." && strings.HasPrefix(d.Name(), ".")):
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
