package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

// testID names a test or a subtest. Without a name it stands for the package.
type testID struct{ pkg, name string }

func (id testID) String() string { return id.pkg + " " + id.name }

// summary collects the results for the last lines of a run.
type summary struct {
	actions map[testID]string     // How each test has ended: pass, skip or fail.
	causes  map[testID][]string   // The first lines of each test that has failed.
	lacks   map[string]*shortfall // By the name of the need.
}

// shortfall is a reason why tests were skipped.
type shortfall struct {
	message string // That of the first test.
	tests   int
}

func newSummary() *summary {
	return &summary{actions: make(map[testID]string), causes: make(map[testID][]string), lacks: make(map[string]*shortfall)}
}

// add notes the end of a test or a package, which has printed this output.
func (s *summary) add(e event, output []string) {
	if e.Test == "" && e.Action != "fail" {
		return
	}
	s.actions[testID{e.Package, e.Test}] = e.Action
	if e.Action == "fail" {
		s.causes[testID{e.Package, e.Test}] = firstLines(output)
	}
	if e.Action != "skip" {
		return
	}
	message := skipMessage(output)
	need, _, _ := strings.Cut(message, ": ")
	if s.lacks[need] == nil {
		s.lacks[need] = &shortfall{message: message}
	}
	s.lacks[need].tests++
}

// firstLines returns the beginning of a test's output. The cause of a failure is usually there, and a long log follows it, so the last
// lines of a run, which are all that some CI systems show, would not have it.
func firstLines(output []string) (lines []string) {
	const maxLines, maxWidth = 5, 200
	for line := range strings.Lines(strings.Join(output, "")) {
		line = strings.TrimSpace(line)
		if len(lines) == maxLines || strings.HasPrefix(line, "--- FAIL") {
			break
		}
		lines = append(lines, fmt.Sprintf("%.*s", maxWidth, line))
	}
	return lines
}

func skipMessage(output []string) string {
	_, rest, found := strings.Cut(strings.Join(output, ""), testneed.SkipPrefix)
	if !found {
		return "skipped without package testneed"
	}
	message, _, _ := strings.Cut(rest, "\n")
	return message
}

// with returns the tests that have ended with an action, in order.
func (s *summary) with(action string) []testID {
	var found []testID
	for id, ended := range s.actions {
		if ended == action {
			found = append(found, id)
		}
	}
	slices.SortFunc(found, func(a, b testID) int { return cmp.Compare(a.String(), b.String()) })
	return found
}

// failures returns the name and the first lines of each failure. It leaves out packages and tests in which a test or a subtest has failed.
func (s *summary) failures() []string {
	var lines []string
	failed := s.with("fail")
	for _, id := range failed {
		switch {
		case slices.ContainsFunc(failed, id.contains):
		case id.name == "":
			lines = append(lines, id.pkg+" (a compiler error, a crash, a timeout or a leak: see above)")
		default:
			lines = append(lines, strings.Join(append([]string{id.String()}, s.causes[id]...), "\n      "))
		}
	}
	return lines
}

// contains reports whether the other test is part of this test or package.
func (id testID) contains(other testID) bool {
	if other.pkg != id.pkg || other == id {
		return false
	}
	return id.name == "" || strings.HasPrefix(other.name, id.name+"/")
}

// print writes what was not tested, and then the verdict.
func (s *summary) print(out io.Writer, exitCode int) {
	fmt.Fprintln(out)
	for _, need := range slices.Sorted(maps.Keys(s.lacks)) {
		lack := s.lacks[need]
		fmt.Fprintf(out, "%s%s (%d skipped)\n", testneed.SkipPrefix, lack.message, lack.tests)
	}
	counts := fmt.Sprintf("%d tests and subtests passed, %d skipped", len(s.with("pass")), len(s.with("skip")))
	failures := s.failures()
	switch {
	case len(failures) > 0:
		fmt.Fprintf(out, "FAILED: %s, %d failed:\n", counts, len(failures))
		for _, line := range failures {
			fmt.Fprintln(out, "  "+line)
		}
	case exitCode != 0:
		fmt.Fprintf(out, "FAILED: %s, and go test ended with the exit code %d\n", counts, exitCode)
	default:
		fmt.Fprintf(out, "PASSED: %s\n", counts)
	}
}
