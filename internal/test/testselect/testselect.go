// Package testselect decides which tests of a package run, so that a plain `go test ./...` ends within minutes and starts no containers.
// A test's name says whether the test runs by default:
//
//	name begins with   what the test does                     the test runs
//	TestLong           takes much time, or many ports         if -run matches it, or with MQEDGE_TEST_LONG=1
//	TestCompat         builds and runs the previous release   if -run matches it, or with MQEDGE_TEST_LONG=1
//	TestDocker         starts containers                      if -run matches it
//	TestLibcrypto      needs the build with libcrypto         if -run matches it
//
// For example, `go test ./e2e -run Compat` runs the compatibility tests, and `go test -run . ./...` runs every test.
//
// With -short, none of these tests runs, and neither do the tests that their package has declared as slow.
//
// A test that is not selected is not started at all, as with -skip. It is not reported as skipped, because a skipped test tells the
// developer that the host lacks a tool; see package testneed.
package testselect

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

// The name prefixes of the tests that run only on request.
var (
	longTests    = []string{"TestLong", "TestCompat"}
	specialTests = []string{"TestDocker", "TestLibcrypto"}
)

// WholePackage is an argument for [Of]. It declares that all tests, fuzz targets and examples of a package are too slow for -short.
const WholePackage = "(Test|Fuzz|Example)"

// Runner runs the tests of a package, and returns the exit code. A [testing.M] is a Runner.
type Runner interface{ Run() int }

// Selection is the Runner for the selected tests of a package.
type Selection struct {
	all  Runner
	slow []string
}

// Of returns the selection from a package's tests. slow has the name prefixes of further tests that -short excludes.
// A package needs such a TestMain if it has slow tests, or tests that run only on request:
//
//	func TestMain(m *testing.M) { testselect.Of(m, "TestUnderLoad").Run() }
func Of(m Runner, slow ...string) Selection { return Selection{all: m, slow: slow} }

// Run runs the selected tests, and returns the exit code.
func (s Selection) Run() int {
	if !flag.Parsed() {
		flag.Parse()
	}
	requested := request{
		short:      testing.Short(),
		long:       testneed.Long(),
		namesTests: flag.Lookup("test.run").Value.String() != "",
	}
	var patterns []string
	for _, prefix := range requested.excludedPrefixes(s.slow) {
		patterns = append(patterns, "^"+prefix)
	}
	if userPattern := flag.Lookup("test.skip").Value.String(); userPattern != "" {
		// The developer's pattern comes last, because Go uses the first alternative that matches, even if that one skips only a subtest.
		patterns = append(patterns, userPattern)
	}
	flag.Set("test.skip", strings.Join(patterns, "|"))
	return s.all.Run()
}

// request is what the developer has asked for.
type request struct {
	short      bool // The command line has -short.
	long       bool // MQEDGE_TEST_LONG is set.
	namesTests bool // The command line has -run.
}

// excludedPrefixes returns the name prefixes of the tests that must not run.
func (r request) excludedPrefixes(slow []string) []string {
	switch {
	case r.short:
		return slices.Concat(longTests, specialTests, slow)
	case r.namesTests:
		return nil
	case r.long:
		return specialTests
	default:
		return slices.Concat(longTests, specialTests)
	}
}
