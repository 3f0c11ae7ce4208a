// Package testneed decides what happens to a test when the host lacks something that the test needs. It is the only place that skips
// tests, so that no test is skipped unnoticed. These environment variables control it:
//
//   - CI=true makes such a test fail. Without it the test is skipped.
//   - MQEDGE_TEST_WITHOUT lists, separated by commas, what the host is known to lack, such as "docker". Tests that need one of these are
//     skipped even with CI=true.
//   - MQEDGE_TEST_REPORT is the absolute path of a file that gets a line for each skipped test, since go test shows them only with -v.
//   - MQEDGE_TEST_LONG=1 makes soaks and simulations run at their full size; see [Long].
package testneed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Program returns the path of a program. Other names of the same program may follow the first. If none is installed, it calls [Missing]
// with the first name.
func Program(t testing.TB, name string, otherNames ...string) string {
	t.Helper()
	for _, each := range append([]string{name}, otherNames...) {
		for _, file := range []string{each, filepath.Join("/usr/sbin", each)} { // not every PATH has /usr/sbin
			if path, err := exec.LookPath(file); err == nil {
				return path
			}
		}
	}
	Missing(t, name, name+" is not installed: see `make tools`")
	return ""
}

// Missing ends a test because the host lacks something. The name is the word that stands for it in MQEDGE_TEST_WITHOUT.
func Missing(t testing.TB, name, why string) {
	t.Helper()
	known := slices.Contains(strings.Split(os.Getenv("MQEDGE_TEST_WITHOUT"), ","), name)
	if os.Getenv("CI") == "true" && !known {
		t.Fatalf("%s\nWith CI=true this is a failure. To skip the test on this host, add %s to MQEDGE_TEST_WITHOUT.", why, name)
		return
	}
	Skip(t, why)
}

// Skip skips and reports a test that cannot work in this build on any host, for example with the race detector.
func Skip(t testing.TB, why string) {
	t.Helper()
	if err := report(t.Name(), why); err != nil {
		t.Errorf("cannot write to MQEDGE_TEST_REPORT: %v", err)
	}
	t.Skip("NOT TESTED: " + why)
}

// Long reports whether soaks and simulations run at their full size. Otherwise they run a sample, so that `make test` stays quick. Such a
// test has Soak or Simulat in its name, by which `make test-long` selects it.
func Long() bool { return os.Getenv("MQEDGE_TEST_LONG") != "" }

// report appends a line in a single write, because the tests of several packages share the file.
func report(test, why string) error {
	path := os.Getenv("MQEDGE_TEST_REPORT")
	if path == "" {
		return nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "NOT TESTED: %s: %s\n", test, strings.Join(strings.Fields(why), " "))
	return errors.Join(err, file.Close())
}
